# Installs the package and the files of a node. It never starts or stops the node.
- name: Look for the program
  ansible.builtin.stat:
    path: /usr/bin/ringraft
    get_checksum: false
  register: ringraft_program

- name: Require a package for a bare machine
  ansible.builtin.assert:
    that: ringraft_program.stat.exists or ringraft_package is defined
    fail_msg: Name the package with -e ringraft_package=FILE.deb; tools/scripts/package.sh builds it.
    quiet: true

- name: Install the package
  when: ringraft_package is defined and (ringraft_may_upgrade or not ringraft_program.stat.exists)
  block:
    - name: Copy the package
      ansible.builtin.copy:
        # Ansible would look for a relative path beside the playbook.
        src: "{{ [lookup('ansible.builtin.env', 'PWD'), ringraft_package] | path_join }}"
        dest: /var/cache/ringraft.deb
        mode: "644"

    # The module apt would skip another build of the same version.
    - name: Install it, unless it is installed
      ansible.builtin.shell:
        executable: /bin/bash
        cmd: |
          set -o pipefail
          package=/var/cache/ringraft.deb
          [ "$(dpkg-query -Wf '${db:Status-Status} ${Version}' ringraft)" = "installed $(dpkg-deb --field $package Version)" ] &&
              dpkg-deb --info $package md5sums | grep ' usr/bin/ringraft$' | (cd / && md5sum --check --status) ||
              dpkg --force-confold --install $package
      register: ringraft_installed
      changed_when: ringraft_installed.stdout != ''

- name: Keep needrestart from restarting nodes all at once
  ansible.builtin.copy:
    dest: /etc/needrestart/conf.d/
    src: needrestart-ringraft.conf
    mode: "644"

- name: Look for the folders
  ansible.builtin.stat:
    path: "{{ item }}"
  loop: "{{ [ringraft_config_dir] + ringraft_folders }}"
  register: ringraft_found

# One that exists, such as /var/log, may belong to others too.
- name: Create those that are missing
  ansible.builtin.command:
    argv: [install, --directory, --owner=ringraft, --group=ringraft, --mode=700, "{{ item }}"]
  loop: "{{ ringraft_found.results | rejectattr('stat.exists') | map(attribute='item') | list }}"
  changed_when: true

- name: Try the configuration before it replaces one that works
  vars:
    trial: "{{ ringraft_config_dir }}/trial.toml"
  block:
    - name: Copy it
      ansible.builtin.copy:
        src: "{{ ringraft_source }}/node.toml"
        dest: "{{ trial }}"
        owner: ringraft
        mode: "600"
      changed_when: false

    - name: Let the program read it
      ansible.builtin.command:
        argv: "{{ ringraft_as_service + ['ringraft', 'config', 'show', '--json', '--config', trial] }}"
      register: ringraft_shown
      changed_when: false

    - name: Require that it fits the data directory
      vars:
        shown: "{{ ringraft_shown.stdout | from_json }}"
        misfits: "{{ shown.warnings | select('search', 'would not start') | list if ringraft_has_data else [] }}"
        data_dir: "{{ (shown.settings | selectattr('key', 'eq', 'data_dir') | first).value }}"
      ansible.builtin.assert:
        that: misfits == [] and data_dir == ringraft_data_dir
        fail_msg: "{{ misfits | first | default('data_dir is ' ~ data_dir ~ ', but the inventory says ' ~ ringraft_data_dir) }}"
        quiet: true
  always:
    - name: Remove the copy
      ansible.builtin.file:
        path: "{{ trial }}"
        state: absent
      changed_when: false

- name: Copy the configuration and the certificates
  ansible.builtin.copy:
    src: "{{ ringraft_source }}/"
    dest: "{{ ringraft_config_dir }}/"
    owner: ringraft
    group: ringraft
    mode: "600"
  diff: false

- name: Create the folder for settings of the service
  ansible.builtin.file:
    path: /etc/systemd/system/ringraft.service.d
    state: directory
    mode: "755"

- name: Tell the service its paths
  ansible.builtin.copy:
    dest: /etc/systemd/system/ringraft.service.d/paths.conf
    mode: "644"
    content: |
      [Unit]
      RequiresMountsFor={{ ringraft_folders | map('to_json', ensure_ascii=false) | join(' ') | replace('%', '%%') }}
      [Service]
      ReadWritePaths={{ ringraft_folders | map('to_json', ensure_ascii=false) | join(' ') | replace('%', '%%') }}
      ExecStart=
      ExecStart=/usr/bin/ringraft node --config {{ ringraft_config | to_json(ensure_ascii=false) | replace('%', '%%') }}

- name: Let systemd read them
  ansible.builtin.systemd:
    daemon_reload: true

- name: Check the certificates too
  ansible.builtin.command:
    argv: "{{ ringraft_as_service + ['ringraft', 'config', 'check', ringraft_config] }}"
  register: ringraft_checked
  changed_when: false
  failed_when: ringraft_checked.rc | default(0) != 0 or 'would not start' in ringraft_checked.stderr | default('')
  when: ringraft_has_data
