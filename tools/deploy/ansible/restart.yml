# Restarts one node at a time, with the present files of its directory. With a package, that is an upgrade.
#   ansible-playbook -i prod/inventory.yml restart.yml [-e ringraft_package=FILE.deb]
- name: Restart the nodes
  hosts: ringraft
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Look for the node's data
      ansible.builtin.stat:
        path: "{{ ringraft_data_dir }}/identity.json"
        get_checksum: false
      register: ringraft_identity
      failed_when: not ringraft_identity.stat.exists

    - name: Install
      ansible.builtin.import_tasks: tasks/install.yml
      vars:
        ringraft_has_data: true
        ringraft_may_upgrade: true

    - name: Wait until the cluster can do without the node
      ansible.builtin.command:
        argv: "{{ ringraft_wait + ['--node', ringraft_id | string] }}"
      changed_when: false

    - name: Restart it
      ansible.builtin.systemd:
        name: ringraft
        state: restarted

    - name: Wait until it has caught up
      ansible.builtin.command:
        argv: "{{ ringraft_wait }}"
      changed_when: false
