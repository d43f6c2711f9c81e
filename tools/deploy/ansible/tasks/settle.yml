# Moves can be held back, for example by a node without room. The cluster works all the same, so that is only shown.
- name: Wait until no group moves
  ansible.builtin.command:
    argv: "{{ ringraft_settle }}"
  register: ringraft_settled
  changed_when: false
  failed_when: false

- name: Require a healthy cluster
  ansible.builtin.command:
    argv: "{{ ringraft_wait }}"
  changed_when: false
  when: ringraft_settled.rc | default(0) != 0

- name: Show why groups still have to move
  ansible.builtin.debug:
    msg: "{{ ringraft_settled.stderr_lines[-5:] }}"
  when: ringraft_settled.rc | default(0) != 0
