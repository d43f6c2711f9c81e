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

- name: Look for the directories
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

# No block of these playbooks has `always` or `rescue`: ansible-core 2.14 to 2.16 would ignore any_errors_fatal in it.
- name: Try the configuration before it replaces one that works
  when: ringraft_program.stat.exists or not ansible_check_mode
  block:
    - name: Let the program read it
      ansible.builtin.command:
        # Only the user who has made a pipe can open it by name.
        argv: "{{ ringraft_as_service + ['sh', '-c', 'cat | ringraft config show --json --config /dev/stdin'] }}"
        stdin: "{{ lookup('ansible.builtin.file', ringraft_source ~ '/node.toml') }}"
      register: ringraft_shown
      # It also fails if the file does not fit the data directory, which the next task judges and explains.
      failed_when: ringraft_shown.rc != 0 and (ringraft_shown.stdout == '' or (ringraft_shown.stdout | from_json).obstacles == [])
      changed_when: false
      check_mode: false

    - name: Require that it fits the data directory
      vars:
        report: "{{ ringraft_shown.stdout | from_json }}"
        misfits: "{{ ringraft_obstacles if ringraft_has_data else [] }}"
        data_dir: "{{ (report.settings | selectattr('key', 'eq', 'data_dir') | first).value }}"
      ansible.builtin.assert:
        that: misfits == [] and data_dir == ringraft_data_dir
        fail_msg: "{{ misfits | first | default('data_dir is ' ~ data_dir ~ ', but the inventory says ' ~ ringraft_data_dir) }}"
        quiet: true

# 0.1.1 kept each certificate twice, and renewed only the copy that is not deployed.
- name: Look at the node's certificate
  ansible.builtin.slurp:
    src: "{{ ringraft_config_dir }}/node-{{ ringraft_id }}.pem"
  register: ringraft_certificate
  failed_when: false

- name: Never put an old certificate back
  vars:
    issued: "{{ inventory_dir }}/operator/node-{{ ringraft_id }}.pem"
    deployed: "{{ ringraft_source }}/node-{{ ringraft_id }}.pem"
    present: "{{ ringraft_certificate.content | default('') | b64decode | trim }}"
  ansible.builtin.assert:
    that: present == lookup('ansible.builtin.file', deployed) or present != lookup('ansible.builtin.file', issued)
    fail_msg: >-
      The node has {{ issued }}, which {{ deployed }} would replace. Run `ringraft tls renew --dir {{ inventory_dir }}/operator`,
      or delete the first file if you want the second.
    quiet: true
  when: issued is exists and deployed is exists

- name: Copy the configuration and the certificates
  ansible.builtin.copy:
    src: "{{ ringraft_source }}/"
    dest: "{{ ringraft_config_dir }}/"
    owner: ringraft
    group: ringraft
    mode: "600"
  diff: false

- name: Create the directory for settings of the service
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
    argv: "{{ ringraft_as_service + ['ringraft', 'config', 'check', '--json', ringraft_config] }}"
  register: ringraft_checked
  changed_when: false
  vars:
    report: "{{ ringraft_checked.stdout | from_json }}"
  failed_when: ringraft_checked.rc != 0 or ringraft_obstacles != []
  when: ringraft_has_data and not ansible_check_mode
