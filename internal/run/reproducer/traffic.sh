# shellcheck shell=bash
# The functions of a reproducer that sends traffic. The rules of library.sh apply.

# is_tolerated NODE tests the taints of a node against TOLERATIONS, a list of words like KEY[=VALUE][:EFFECT].
is_tolerated() {
  local taints taint toleration
  taints=$(kubectl get node "$1" -o 'jsonpath={range .spec.taints[*]}{.key}={.value}:{.effect} {end}') || return
  for taint in $taints; do
    [[ $taint == *:NoSchedule || $taint == *:NoExecute ]] || continue
    for toleration in $TOLERATIONS; do
      case $toleration in "$taint" | "${taint%:*}" | "${taint%%=*}" | "${taint%%=*}:${taint##*:}") continue 2 ;; esac
    done
    return 1
  done
}

# pod_tolerations prints TOLERATIONS as the items of a list.
pod_tolerations() {
  local toleration key effect
  for toleration in $TOLERATIONS; do
    IFS=: read -r key effect <<<"$toleration"
    case $key in
    *=*) printf '{key: "%s", value: "%s", effect: "%s"}, ' "${key%%=*}" "${key#*=}" "$effect" ;;
    *) printf '{key: "%s", operator: Exists, effect: "%s"}, ' "$key" "$effect" ;;
    esac
  done
}

# restrict_pods makes the pods meet the Pod Security level "restricted".
restrict_pods() {
  pod_security='{runAsNonRoot: true, runAsUser: 65534, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}'
}

# copy_pull_secret gives the pods the Secret that PULL_SECRET names as NAMESPACE/NAME, if it is set.
copy_pull_secret() {
  local content
  [ -n "${PULL_SECRET-}" ] || return 0
  content=$(kubectl get secret -n "${PULL_SECRET%%/*}" "${PULL_SECRET#*/}" -o 'jsonpath="type":"{.type}","data":{.data}') &&
    printf '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"pull","labels":%s},%s}' "$object_labels" "$content" | kubectl create -n "$ns" -f - >&2 ||
    unfit "cannot copy the Secret $PULL_SECRET"
  pull_secrets='[{name: pull}]'
}

# need_nodes VARIABLE[:ZONE_VARIABLE]... gives each variable the name of another node, workers first. Nodes share a zone
# if they share its variable.
need_nodes() {
  local role node usable='' list='{range .items[*]}{.metadata.name}:{.metadata.labels.topology\.kubernetes\.io/zone}={.spec.unschedulable}{.status.conditions[?(@.type=="Ready")].status} {end}'
  for role in '!node-role.kubernetes.io/control-plane' node-role.kubernetes.io/control-plane; do
    for node in $(kubectl get nodes -l "kubernetes.io/os=linux,$role${NODE_SELECTOR:+,$NODE_SELECTOR}" -o "jsonpath=$list"); do
      [[ $node == *=True ]] && is_tolerated "${node%:*}" && usable+=" ${node%=*}"
    done
  done
  assign_nodes ' ' "$@" ||
    unfit "this script needs $# ready nodes ($*) that match NODE_SELECTOR='$NODE_SELECTOR' and have no taint but TOLERATIONS='$TOLERATIONS'"
}

assign_nodes() {
  local taken=$1 wanted=${2-} node zone
  [ -n "$wanted" ] || return 0
  for node in $usable; do
    zone=${node#*:}
    [[ $taken != *" ${node%:*} "* ]] || continue
    if [[ $wanted == *:* ]]; then
      [[ -n $zone && ($taken == *" ${wanted#*:}=$zone "* || $taken != *" ${wanted#*:}="* && $taken != *"=$zone "*) ]] || continue
      printf -v "${wanted#*:}" %s "$zone"
    fi
    printf -v "${wanted%:*}" %s "${node%:*}"
    assign_nodes "$taken${node%:*} ${wanted#*:}=$zone " "${@:3}" && return
  done
  return 1
}

# pick_address VARIABLE FAMILY ADDRESS...
pick_address() {
  local offered
  for offered in "${@:3}"; do
    [[ $2 == IPv4 && $offered != *:* || $2 == IPv6 && $offered == *:* ]] && printf -v "$1" %s "$offered" && return
  done
  unfit "a node, a pod or the client has no $2 address"
}

node_addresses() { kubectl get node "$1" -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}'; }

node_address() { pick_address "$1" "$3" $(node_addresses "$2"); }

pod_address() { pick_address "$1" "$3" $(kubectl get pod -n "$ns" "$2" -o 'jsonpath={.status.podIPs[*].ip}'); }

# agent prints the program of the backends and the client.
agent() {
  cat <<'PYTHON'
@AGENT@
PYTHON
}

# start_pod NAME NODE LABELS [PORTS PROTOCOL:PORT...] starts a backend that answers with its name, its port and the
# client's address, unless the pod is left from the last attempt. Only with ready=true or ready=false does it have a
# readiness probe, because probing every pod starves a small machine.
start_pod() {
  local try probe=null ports='[{name: tcp, containerPort: 8080}, {name: udp, containerPort: 8080, protocol: UDP}]' listening=${*:5}
  [[ $pods != *" $1 "* ]] || return 0
  pods+="$1 " starting+=" $1"
  [ -z "$service_exists" ] || changed_pods+=" $1"
  [ -z "${ready-}" ] || probe='{exec: {command: [test, -e, /tmp/serving, -a, -e, /tmp/ready]}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 1}'
  [ $# -gt 3 ] || listening='TCP:8080 UDP:8080'
  for try in {1..12}; do # a new namespace has no service account yet
    kubectl create -n "$ns" -f - >&2 <<POD && return
apiVersion: v1
kind: Pod
metadata: {name: "$1", labels: $3}
spec:
  nodeName: "$2"
  hostNetwork: ${host_network-false}
  tolerations: [$(pod_tolerations)]
  imagePullSecrets: ${pull_secrets-null}
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  containers:
  - name: agent
    image: "$image"
    ports: ${4-$ports}
    readinessProbe: $probe
    resources: $pod_resources
    securityContext: ${pod_security-null}
    command:
    - sh
    - -c
    - '${ready-true} && touch /tmp/ready; python3 -c "\$0" serve $1 $listening & echo \$! >/tmp/pid; exec sleep 7200'
    - |
$(agent | sed 's/^/      /')
POD
    sleep "$try"
  done
  unfit "cannot create pod $1"
}

await_pods() {
  local pod
  for pod in $starting; do
    kubectl wait -n "$ns" "pod/$pod" '--for=jsonpath={.status.containerStatuses[0].started}=true' --timeout=180s >/dev/null ||
      unfit "pod $pod did not start; set IMAGE or PULL_SECRET if the nodes cannot pull $image"
    kubectl exec -n "$ns" "$pod" -- sh -c 'for i in $(seq 300); do [ -e /tmp/serving ] && exit; sleep 0.1; done; exit 1' ||
      unfit "pod $pod does not serve: $(kubectl logs -n "$ns" "$pod" --tail=1)"
    ! kubectl exec -n "$ns" "$pod" -- test -e /tmp/ready 2>/dev/null || kubectl wait -n "$ns" "pod/$pod" --for=condition=Ready --timeout=60s >&2 ||
      unfit "pod $pod did not become ready"
  done
  starting=''
}

set_ready() {
  changed_pods+=" $1"
  kubectl exec -n "$ns" "$1" -- sh -c "rm -f /tmp/ready; [ $2 = False ] || touch /tmp/ready" &&
    kubectl wait -n "$ns" "pod/$1" "--for=condition=Ready=$2" --timeout=60s >&2 || unfit "cannot set the readiness of pod $1"
}

terminate_pod() { changed_pods+=" $1" && kubectl delete pod -n "$ns" "$1" --grace-period=600 --wait=false >&2 || unfit "cannot delete pod $1"; }

stop_server() { changed_pods+=" $1" && kubectl exec -n "$ns" "$1" -- sh -c 'kill $(cat /tmp/pid)' || unfit "cannot stop the server in pod $1"; }

remove_pod() {
  kubectl delete pod -n "$ns" "$1" --grace-period=1 --timeout=60s --ignore-not-found >&2 || unfit "cannot delete pod $1"
  pods=${pods/ $1 / }
}

# start_client COMMAND... runs the agent in the shell that the command starts, and connects it to descriptors 5 and 6.
start_client() {
  local line='' quote=\'\\\'\' program
  program=$(agent)
  rm -f "$work/in" "$work/out" && mkfifo "$work/in" "$work/out" || unfit "cannot create pipes in $work"
  (trap '' INT && exec "$@" <"$work/in" >"$work/out" 4<&-) &
  exec 5>"$work/in" 6<"$work/out"
  printf "exec python3 -u -c '%s'\n" "${program//\'/$quote}" >&5
  while [ "$line" != ready ]; do read -r -t 180 -u 6 line || unfit "cannot run python3 in the client: $*"; done
}

# client_in_pod NAME FAMILY
client_in_pod() {
  family=$2
  pod_address client_address "$1" "$2"
  start_client kubectl exec -i -n "$ns" "$1" -- sh
}

# client_outside GATEWAY_NODE FAMILY starts a client whose traffic enters the cluster at that node.
client_outside() {
  family=$2
  node_address gateway "$1" "$2"
  if [ -n "${EXTERNAL_CLIENT-}" ]; then
    client_address=${EXTERNAL_CLIENT_IP-}
    GATEWAY=$gateway start_client sh -c "$EXTERNAL_CLIENT"
    return
  fi
  [ -n "$engine" ] || start_container "$1"
  client_address=${client_range%/*} # a new address for each attempt, which has no session yet
  client_address=${client_address%0}$tries source=$client_address
  "$engine" exec "$ns" ip address add "$client_address" dev lo || unfit "cannot add an address to the client"
  start_client "$engine" run -i --rm --network "container:$ns" --entrypoint sh "$image"
}

need_client_address() { [ -n "$client_address" ] || unfit "set EXTERNAL_CLIENT_IP to the $family address that the nodes see the client at"; }

# start_container GATEWAY_NODE attaches a container to the network of a kind cluster. The nodes route its range through the gateway.
start_container() {
  local provider details node via own n
  provider=$(kubectl get node "$1" -o 'jsonpath={.spec.providerID}')
  [[ $provider =~ ^kind://(docker|podman)/([^/]+)/ ]] || unfit "set EXTERNAL_CLIENT to a command that starts a shell outside the cluster, such as 'ssh HOST'"
  set -- "$1" "${BASH_REMATCH[@]:1}"
  details=$("$2" inspect -f '{{.Image}}{{range $name, $n := .NetworkSettings.Networks}} {{$name}} {{$n.IPAddress}} {{$n.GlobalIPv6Address}} {{end}}' "$1")
  [[ $details == *" $gateway "* ]] || unfit "node $1 is no container of this machine; set EXTERNAL_CLIENT"
  set -- "$@" $details
  for _ in {1..20}; do # another script may be running
    n=$((128 + RANDOM % 127))
    [ "$family" = IPv4 ] && client_range=198.18.$n.0/24 || client_range=2001:db8:52:$n::0/64
    [ -n "$("$2" exec "$1" ip "-${family#IPv}" route show "$client_range")" ] || break
  done
  engine=$2
  "$engine" run -d --name "$ns" --network "$5" --cap-add NET_ADMIN --sysctl net.ipv6.conf.all.disable_ipv6=0 --entrypoint sleep "$4" 7200 >/dev/null &&
    "$engine" exec "$ns" sh -ec "ethtool -K eth0 tx off >/dev/null || true
      ip -${family#IPv} route add default via $gateway table 100; ip -${family#IPv} rule add from $client_range lookup 100" || unfit "cannot start the external client"
  pick_address own "$family" $("$engine" inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}}{{end}}' "$ns")
  for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
    [ "$node" = "$1" ] && via=$own || via=$gateway
    "$engine" exec "$node" ip route add "$client_range" via "$via" && routed_nodes+=" $node" || unfit "cannot add a route to node $node"
  done
}

stop_traffic() {
  local node
  exec 5>&- 6<&-
  for node in $routed_nodes; do "$engine" exec "$node" ip route delete "$client_range"; done
  [ -z "$engine" ] || "$engine" rm -f -v "$ns" >/dev/null
  rm -rf "$work"
}

# connect COUNT PROTOCOL HOST PORT [OPTION...] sends requests. receive then sets outcomes, to a line for each: "POD:PORT SOURCE",
# refused, unreachable, dropped, reset, http-STATUS or other.
connect() { echo "$1 $2 $3 $4 timeout=2 source=$source ${*:5}" >&5; }

receive() {
  local line
  outcomes=''
  while read -r -t 1200 -u 6 line || unfit "the client has stopped"; [ "$line" != end ]; do outcomes+=$line$'\n'; done
}

# await_answer SECONDS PROTOCOL HOST PORT [OPTION...]
await_answer() {
  local deadline=$((SECONDS + $1))
  until connect 1 "${@:2}" && receive && [[ $outcomes == *:* || $outcomes == http-* ]]; do
    ((SECONDS < deadline)) && sleep 0.2 || return
  done
}

# create_service [SPEC_FIELDS] creates a Service that has nothing to do with the bug. In a busy attempt, it shares the pods of the others.
create_service() {
  local selector='"reproducer":"pod","reproducer-control":"yes"' type=ClusterIP
  [ -z "$busy" ] || selector='"reproducer":"pod"'
  [ -z "$gateway" ] || type=NodePort
  send POST "/api/v1/namespaces/$ns/services" '{"metadata":{"generateName":"unrelated-","labels":'"$object_labels"'},"spec":{'"${1-}"'"type":"'$type'","selector":{'"$selector"'},
    "publishNotReadyAddresses":true,"ipFamilies":["'"$family"'"],"ports":[{"name":"tcp","port":8080},{"name":"udp","port":8080,"protocol":"UDP"}]}}'
  [ "$status" = 201 ]
}

# await_proxies waits until the client's node serves a new Service, and so has applied the earlier changes.
await_proxies() {
  if ! create_service; then
    sleep 5
  elif [ -n "$gateway" ]; then
    await_answer 20 TCP "$gateway" "$(field '.spec.ports[0].nodePort')"
  else
    await_answer 20 TCP "$(field .spec.clusterIP)" 8080
  fi
}

# first_connect answered|unanswered|POD PROTOCOL HOST PORT [OPTION...] begins a session or a flow. It fails if another pod than POD answers.
first_connect() {
  if [ "$1" = unanswered ]; then connect 1 "${@:2}" && receive; else await_answer 20 "${@:2}"; fi
  findings="the client had to reach $1 first, and got: $outcomes"
  [[ $1 == answered || $1 == unanswered || $outcomes == "$1":* ]]
}

# outcomes_allowed SPREAD ALLOWED... tests the outcomes. "POD:PORT:preserved" and "POD:PORT:translated" say whether the
# backend must see the client's own address.
outcomes_allowed() {
  local outcome from seen=' ' names=' ' count=0 allowed=" ${*:2} " ok=true
  while read -r outcome from; do
    [[ $seen == *" $outcome${from:+ from $from}, "* ]] || seen+="$outcome${from:+ from $from}, "
    [[ $names == *" ${outcome%%:*} "* ]] || names+="${outcome%%:*} " count=$((count + 1))
    [ "$from" = "$client_address" ] && from=preserved || from=translated
    [[ $allowed == *" $outcome "* || $allowed == *" $outcome:$from "* ]] || ok=false
  done <<<"${outcomes%$'\n'}"
  findings+="observed:${seen%, }"$'\n'
  [[ $1 != one-of || $count == 1 ]] || ok=false
  [ "$1" != each-of ] || for outcome in "${@:2}"; do [[ $names == *" ${outcome%%:*} "* ]] || ok=false; done
  $ok
}

# expect_outcomes SECONDS COUNT "PROTOCOL HOST PORT [OPTION...]" any-of|each-of|one-of OUTCOME... waits until two rounds
# of requests in a row have only these outcomes. A busy cluster loses a packet now and then, so it takes three other rounds,
# and all of the time, to show the bug.
expect_outcomes() {
  local deadline rounds=0 failures=0
  [ -z "$busy" ] || await_proxies
  deadline=$((SECONDS + ${MAX_WAIT:-$1}))
  while ((rounds < 2)); do
    sleep 2
    findings="expected: requests to $3 have ${4/-/ }: ${*:5}"$'\n'
    connect "$2" $3 && receive
    if outcomes_allowed "${@:4}"; then
      rounds=$((rounds + 1))
    else
      rounds=0
      ((++failures < 3 || SECONDS < deadline)) || { need_network $3 && bug; }
    fi
  done
}

# expect_session lasts|expires COUNT "PROTOCOL HOST PORT idle=SECONDS [OPTION...]" connects with idle periods in between.
# It fails if a request got no answer, or came too late.
expect_session() {
  local names
  await_proxies
  await_proxies
  connect "$2" $3
  [ -z "$busy" ] || { sleep 1 && create_service; }
  receive
  findings="expected: the session $1 at $3"$'\n'"observed: ${outcomes//$'\n'/; }"$'\n'
  ! grep -qv : <<<"${outcomes%$'\n'}" || return
  names=$(cut -d: -f1 <<<"${outcomes%$'\n'}" | sort -u)
  [[ $1 == lasts && $names != *$'\n'* || $1 == expires && $names == *$'\n'* ]] || bug
}

# need_network PROTOCOL HOST makes sure that missing answers are not the network's fault, and that the user's client enters at the gateway.
need_network() {
  local address
  if [[ -n $gateway && -z $engine ]]; then
    if [[ $2 == 198.19.* || $2 == 2001:db8:51:* ]]; then
      busy='' create_service '"externalTrafficPolicy":"Local","externalIPs":["'"$2"'"],' && await_answer 30 "$1" "$2" 8080 && return
      unfit "the external client has no route to $2 through $gateway"
    fi
    busy='' create_service && await_answer 30 "$1" "$gateway" "$(field ".spec.ports[?(@.protocol==\"$1\")].nodePort")" && return
    unfit "the external client cannot reach the node ports of $gateway"
  fi
  pod_address address control "$family"
  await_answer 15 "$1" "$address" 8080 || unfit "the client cannot reach a pod directly"
}

# run_attempts COUNT repeats the steps with new objects. Every second attempt is busy: other Services appear meanwhile, as
# on a cluster in use. An attempt does not count if chance kept it from following the report.
run_attempts() {
  local pod completed=0
  image=${IMAGE:-docker.io/library/python:3-alpine} work=$(mktemp -d) || unfit "cannot create a temporary directory"
  pods=' ' starting='' engine='' routed_nodes='' gateway='' source='' undo_traffic=stop_traffic
  for ((tries = 1; completed < ${ATTEMPTS:-$1}; tries++)); do
    ((tries <= 30 * (completed + 1))) || unfit "too few attempts went as in the report; $findings"
    ((tries < 255)) || break
    attempt=$((completed + 1)) busy='' changed_pods='' service_exists=''
    ((attempt % 2)) || busy=yes
    say "attempt $attempt of ${ATTEMPTS:-$1}${busy:+, busy}" >&2
    if steps; then completed=$attempt; else say "repeating it; ${findings%$'\n'}" >&2; fi
    exec 5>&- 6<&-
    kubectl delete services,endpointslices -n "$ns" --all --timeout=60s >/dev/null || unfit "cannot delete the Services"
    send DELETE "/api/v1/namespaces/$ns/endpoints"
    for pod in $changed_pods; do remove_pod "$pod"; done
  done
}
