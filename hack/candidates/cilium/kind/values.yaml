# Helm values for Cilium as the CNI plugin and service proxy of a kind cluster. setup.sh adds the IP families and the API server.
kubeProxyReplacement: true
ipam: {mode: kubernetes}
loadBalancer: {serviceTopology: true} # for trafficDistribution
operator: {replicas: 1}

# By default, the agent slows the creation of pods further after each slow one. The first pods are slow, because it compiles their programs.
apiRateLimit: '{"endpoint-create": "auto-adjust:false,rate-limit:10/s,rate-burst:10"}'

# setup.sh mounts both, so that each agent sees only the sockets of its own node.
bpf: {autoMount: {enabled: false}}
cgroup: {autoMount: {enabled: false}, hostRoot: /run/node-cgroup}

# Services need none of these.
hubble: {enabled: false}
envoy: {enabled: false}
l7Proxy: false
healthChecking: false
endpointHealthChecking: {enabled: false}
sysctlfix: {enabled: false}
