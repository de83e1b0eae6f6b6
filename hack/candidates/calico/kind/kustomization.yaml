# Changes to Calico's manifest: both IP families, and VXLAN in place of BGP. setup.sh provides calico.yaml.
resources: [calico.yaml]
patches:
- patch: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: calico-config, namespace: kube-system}
    data: {calico_backend: vxlan, kubernetes_service_port: "6443"}
- patch: |
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: calico-node, namespace: kube-system}
    spec:
      template:
        spec:
          containers:
          - name: calico-node
            livenessProbe: {exec: {command: [/bin/calico-node, -felix-live]}}
            readinessProbe: {exec: {command: [/bin/calico-node, -felix-ready]}}
            env:
            - {name: IP6, value: autodetect}
            - {name: IP_AUTODETECTION_METHOD, value: kubernetes-internal-ip}
            - {name: IP6_AUTODETECTION_METHOD, value: kubernetes-internal-ip}
            - {name: FELIX_IPV6SUPPORT, value: "true"}
            - {name: CALICO_IPV4POOL_VXLAN, value: Always}
            - {name: CALICO_IPV6POOL_VXLAN, value: Always}
            - {name: CALICO_IPV6POOL_NAT_OUTGOING, value: "true"}
            - {name: FELIX_USAGEREPORTINGENABLED, value: "false"}
            # Otherwise Felix sets kernel.unprivileged_bpf_disabled for the whole host, until it reboots.
            - {name: FELIX_BPFDISABLEUNPRIVILEGED, value: "false"}
            # Otherwise a node that forwards external traffic misleads kind's bridge. See ../defects/redirect-to-peer.md.
            - {name: FELIX_BPFREDIRECTTOPEER, value: Disabled}
