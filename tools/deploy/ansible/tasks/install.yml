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
  when: ringraft_package is defined
  block:
    - name: Copy the package
      ansible.builtin.copy:
        # Ansible would look for a relative path beside the playbook.
        src: "{{ [lookup('ansible.builtin.env', 'PWD'), ringraft_package] | path_join }}"
        dest: /var/cache/ringraft.deb
        mode: "644"

    - name: Install it
      ansible.builtin.apt:
        deb: /var/cache/ringraft.deb
        allow_downgrade: true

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

- name: Copy the configuration and the certificates
  ansible.builtin.copy:
    src: "{{ inventory_dir }}/node-{{ ringraft_id }}/"
    dest: "{{ ringraft_config_dir }}/"
    owner: ringraft
    group: ringraft
    mode: "600"
  diff: false
  register: ringraft_files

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
  register: ringraft_paths

- name: Let systemd read them # noqa: no-handler
  ansible.builtin.systemd:
    daemon_reload: true
  when: ringraft_paths is changed

- name: Check that the node would start with them
  ansible.builtin.command:
    argv: "{{ ringraft_as_service + ['ringraft', 'config', 'check', ringraft_config] }}"
  register: ringraft_checked
  changed_when: false
  failed_when: ringraft_checked.rc | default(0) != 0 or 'would not start' in ringraft_checked.stderr | default('')
