- name: Start the node
  ansible.builtin.systemd:
    name: ringraft
    enabled: true
    state: started
