# What the playbooks derive from the inventory of `ringraft cluster prepare`.
ringraft_config: "{{ ringraft_config_dir }}/node.toml"
ringraft_source: "{{ inventory_dir }}/node-{{ ringraft_id }}"
ringraft_folders: "{{ [ringraft_data_dir] + ringraft_other_dirs }}"
ringraft_endpoints: "{{ groups['ringraft'] | map('extract', hostvars, 'ringraft_address') | join(',') }}"
ringraft_as_service: [setpriv, --reuid, ringraft, --regid, ringraft, --init-groups]
# A node asks the cluster with its own certificate, so no other key comes onto it.
ringraft_cluster: "{{ ['--endpoints', ringraft_endpoints] + (['--credentials', ringraft_config] if ringraft_secured else []) }}"
ringraft_wait: "{{ ['ringraft', 'wait', '--healthy', '--timeout-ms', ringraft_wait_ms | default(600000) | string] + ringraft_cluster }}"
# Moving groups can take hours, so this wait has a timeout only if the operator gives one.
ringraft_settle: >-
  {{ ['ringraft', 'wait', '--settled'] + (['--timeout-ms', ringraft_wait_ms | string] if ringraft_wait_ms is defined else [])
     + ringraft_cluster }}
ringraft_join: >-
  {{ ringraft_as_service + ['ringraft', 'join', '--config', ringraft_config, '--seed', ringraft_seeds | default(ringraft_endpoints)] }}
# This file on the control machine says that the node was created. It outlives the node's disk.
ringraft_note: "{{ inventory_dir }}/operator/node-{{ ringraft_id }}.created"
# Why a node would not start, by the `report` of `config show` or `config check`.
ringraft_obstacles: "{{ report.obstacles }}"
