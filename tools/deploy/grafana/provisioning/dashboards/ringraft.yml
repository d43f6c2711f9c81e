# The dashboards of this directory: /d/raft-cluster, /d/raft-node, /d/raft-performance.
apiVersion: 1
providers:
  - name: ringraft
    type: file
    options:
      path: /var/lib/grafana/dashboards
