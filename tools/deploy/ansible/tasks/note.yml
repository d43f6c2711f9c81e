- name: Note on this machine that the node was created
  ansible.builtin.copy:
    dest: "{{ ringraft_note }}"
    content: "The playbook never creates this node again.\n"
    force: false
    mode: "600"
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false
