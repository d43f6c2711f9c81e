- name: Start the node
  ansible.builtin.systemd:
    name: ringraft
    enabled: true
    state: started
  when: ringraft_program.stat.exists or not ansible_check_mode
