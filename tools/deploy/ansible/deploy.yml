# Brings every node of the inventory to run: a new cluster, a restored one, a further node or a replacement.
# It restarts and upgrades none.
#   ansible-playbook -i prod/inventory.yml deploy.yml -e ringraft_package=FILE.deb
- name: Check and install
  hosts: ringraft
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Require one node for each address
      ansible.builtin.assert:
        that: ringraft_endpoints.split(',') | select('eq', ringraft_address) | list | length == 1
        fail_msg: The inventory has several nodes at {{ ringraft_address }}. Delete the line of the one that has left.
        quiet: true

    - name: Look for the node's data, and for signs that it has run
      ansible.builtin.stat:
        path: "{{ item }}"
        get_checksum: false
      loop:
        - "{{ ringraft_data_dir }}/identity.json"
        - "{{ ringraft_data_dir }}/RESTORING"
        - /etc/systemd/system/multi-user.target.wants/ringraft.service
      register: ringraft_signs

    - name: Read which node the machine has had
      ansible.builtin.slurp:
        src: "{{ ringraft_config }}"
      register: ringraft_present
      failed_when: false

    - name: Conclude
      vars:
        ids: '(?m)^(?:id|cluster_id)\W+(\w+)'
        wanted: "{{ lookup('ansible.builtin.file', ringraft_source ~ '/node.toml') | regex_findall(ids) }}"
        present: "{{ ringraft_present.content | default('') | b64decode | regex_findall(ids) }}"
      ansible.builtin.set_fact:
        ringraft_has_data: "{{ ringraft_signs.results[0].stat.exists and not ringraft_signs.results[1].stat.exists }}"
        ringraft_has_run: "{{ ringraft_signs.results[2].stat.exists and present | sort == wanted | sort }}"
        ringraft_is_noted: "{{ ringraft_note is exists }}"

    # Founders are all created before the first node starts. The cluster itself refuses a node that joins a second time.
    - name: Never create a node again that has lost its data
      vars:
        cluster_has_run: "{{ ansible_play_hosts | map('extract', hostvars, 'ringraft_has_run') | select | list | length > 0 }}"
        sees_all: "{{ groups['ringraft'] | difference(ansible_play_hosts) | length == 0 }}"
      ansible.builtin.assert:
        that: >-
          ringraft_has_data
          or not ringraft_is_noted and not ringraft_has_run and (ringraft_creation == 'join' or sees_all and not cluster_has_run)
        fail_msg: >-
          Node {{ ringraft_id }} has no data in {{ ringraft_data_dir }}, and may have had some. Mount its disk, or let a new node
          take its place (`ringraft cluster prepare --replace {{ ringraft_id }}`).
          The first nodes of a cluster are created together, without --limit.
        quiet: true

    - name: Retire the service of a former node, which would pass for a sign of the new one
      ansible.builtin.systemd:
        name: ringraft
        enabled: false
        state: stopped
      when: ringraft_signs.results[2].stat.exists and not ringraft_has_data

    - name: Install
      ansible.builtin.import_tasks: tasks/install.yml
      vars:
        ringraft_may_upgrade: "{{ not ringraft_has_data }}"

    - name: Check the machine
      ansible.builtin.command:
        # The service has no limit of locked memory, but a login has one.
        cmd: >-
          sh -c 'ulimit -l unlimited 2>/dev/null; ulimit -n "$(ulimit -Hn)"; exec "$@"' sh
          {{ ringraft_as_service | join(' ') }} ringraft doctor --json --config {{ ringraft_config | quote }}
      register: ringraft_doctor
      changed_when: false
      failed_when: ringraft_doctor.stdout == '' # otherwise the next two tasks show the findings and fail
      when: not ringraft_has_run

    - name: Show what is wrong with it, such as more shards than the disk holds
      vars:
        findings: "{{ (ringraft_doctor.stdout | default('{}', true) | from_json).findings | default([]) }}"
      ansible.builtin.debug:
        msg: "{{ item.finding }} -> {{ item.remedy }}"
      loop: "{{ findings | rejectattr('level', 'eq', 'ok') | list }}"
      loop_control:
        label: "{{ item.level }}: {{ item.check }}"

    - name: Require a machine that can run the node
      ansible.builtin.assert:
        that: ringraft_doctor.rc | default(0) == 0
        fail_msg: Node {{ ringraft_id }} would not start. The findings above that are marked `bad` say why.
        quiet: true

    - name: Let a running node read its files # noqa: command-instead-of-module
      ansible.builtin.command: systemctl try-reload-or-restart ringraft
      changed_when: false

- name: Create and start the first nodes
  hosts: ringraft
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Format
      ansible.builtin.command:
        argv: "{{ ringraft_as_service + ['ringraft', 'format', '--config', ringraft_config] }}"
      changed_when: true
      when: ringraft_creation == 'format' and not ringraft_has_data

    - name: Restore
      when: ringraft_creation == 'restore' and not ringraft_has_data
      vars:
        copies: "{{ range(ringraft_backups | length) | map('string') | map('regex_replace', '^', '/var/lib/ringraft/restore-') | list }}"
      block:
        - name: Copy the backups
          ansible.builtin.copy:
            src: "{{ item.0 }}"
            dest: "{{ item.1 }}"
            owner: ringraft
            mode: "600"
          diff: false
          loop: "{{ ringraft_backups | zip(copies) | list }}"

        - name: Create the node from them
          ansible.builtin.command:
            argv: "{{ ringraft_as_service + ['ringraft', 'restore', '--config', ringraft_config] + floor + opening + copies }}"
          vars:
            floor: "{{ ['--versions-above=' ~ ringraft_versions_above] if ringraft_versions_above is defined else [] }}"
            # Only `cluster prepare --open` writes an inventory that is not secured.
            opening: "{{ [] if ringraft_secured else ['--open'] }}"
          changed_when: true

        - name: Remove the copies
          ansible.builtin.file:
            path: "{{ item }}"
            state: absent
          loop: "{{ copies }}"

    - name: Note
      ansible.builtin.import_tasks: tasks/note.yml
      when: ringraft_creation != 'join'

    - name: Start
      ansible.builtin.import_tasks: tasks/start.yml
      when: ringraft_creation != 'join' or ringraft_has_run

- name: Let the others join, one after the other
  hosts: ringraft
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars_files: [vars.yml]
  tasks:
    - name: Add a node
      when: ringraft_creation == 'join'
      block:
        - name: Join
          ansible.builtin.command:
            argv: >-
              {{ ringraft_join + (['--replace', ringraft_replaces | string] if ringraft_replaces is defined else [])
                 + (['--or-add'] if ringraft_or_add | default(false) else []) }}
          changed_when: true
          when: not ringraft_has_run and not ringraft_is_noted

        - name: Note
          ansible.builtin.import_tasks: tasks/note.yml

        - name: Start
          ansible.builtin.import_tasks: tasks/start.yml

        - name: Wait until it has its data
          ansible.builtin.import_tasks: tasks/settle.yml
          when: not ringraft_has_run

- name: Wait until the cluster is healthy and no group moves
  hosts: ringraft
  become: true
  gather_facts: false
  vars_files: [vars.yml]
  tasks:
    - name: Ask from each node
      ansible.builtin.import_tasks: tasks/settle.yml

    - name: Ask what the nodes warn of # noqa: run-once[task]
      ansible.builtin.command:
        argv: "{{ ['ringraft', 'status', '--json'] + ringraft_cluster }}"
      register: ringraft_status
      changed_when: false
      failed_when: false
      run_once: true

    - name: Show it, such as settings that wait for restart.yml
      vars:
        shards: "{{ (ringraft_status.stdout | default('{}', true) | from_json).shards | default([]) }}"
        warnings: "{{ shards | selectattr('node', 'eq', ringraft_id | int) | map(attribute='warnings') | flatten | unique }}"
      ansible.builtin.debug:
        msg: "{{ warnings }}"
      when: warnings != []
