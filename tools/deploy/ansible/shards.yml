# Changes the number of shards of all nodes, and restarts them one at a time. After a failure, run it again.
#   ansible-playbook -i prod/inventory.yml shards.yml -e ringraft_shards=4
- name: Record the new number
  hosts: ringraft
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Require a real run
      ansible.builtin.assert:
        that: not ansible_check_mode
        fail_msg: Only the cluster can judge the new number, so this playbook has no --check.
        quiet: true

    - name: Tell the cluster # noqa: run-once[task]
      ansible.builtin.command:
        argv: "{{ ['ringraft', 'node', 'shards', ringraft_shards | mandatory | string, '--json', '--timeout-ms', '60000'] + ringraft_cluster }}"
      register: ringraft_recorded
      changed_when: ringraft_recorded.rc == 0 and (ringraft_recorded.stdout | from_json).restart != []
      run_once: true

    - name: Show its warnings # noqa: run-once[task]
      ansible.builtin.debug:
        msg: "{{ item }}"
      loop: "{{ (ringraft_recorded.stdout | from_json).warnings }}"
      run_once: true

    # All at once, so that the restarts follow each other closely.
    - name: Install the files
      ansible.builtin.import_tasks: tasks/install.yml
      vars:
        ringraft_has_data: true
        ringraft_may_upgrade: false

- name: Restart the nodes that have the old number
  hosts: ringraft
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Restart a node
      when: ringraft_id | int in (ringraft_recorded.stdout | from_json).restart
      block:
        - name: Wait until it is its turn
          ansible.builtin.command:
            argv: "{{ ringraft_wait + ['--node', ringraft_id | string] }}"
          changed_when: false

        - name: Restart it
          ansible.builtin.systemd:
            name: ringraft
            state: restarted

        - name: Require that it has the new number
          ansible.builtin.slurp:
            src: "{{ ringraft_data_dir }}/identity.json"
          register: ringraft_identity
          failed_when: (ringraft_identity.content | b64decode | from_json).shared.shards | int != ringraft_shards | int

- name: Wait until the change has ended
  hosts: ringraft[0]
  become: true
  gather_facts: false
  vars_files: [vars.yml]
  tasks:
    - name: Wait until all nodes have caught up, and the groups are placed for the new number
      ansible.builtin.import_tasks: tasks/settle.yml
