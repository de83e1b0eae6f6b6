# shellcheck shell=bash
# The end of every reproducer. A script gets the paragraphs that define no function, and the functions that it calls,
# so a function must have no empty line. It runs on bash 3.2, which macOS has.

# The rest is the same in every reproducer.

say() { printf '%s\n' "${1//[^[:print:]$'\n']/?}"; }

bug() {
  say "${findings}BUG: the cluster shows the bug"
  shows_bug=yes
  exit 1
}

passed() {
  say "${findings}OK: ${1-the bug does not show}"
  exit 0
}

unfit() {
  say "INCONCLUSIVE: $1"
  exit 2
}

setup_failed() { unfit "the setup did not go as in the report"$'\n'"${findings:-$status ${body:0:600}}"; }

# send METHOD PATH [BODY [CONTENT_TYPE [ACCEPT]]] sets status, media_type, warnings and body.
send() {
  local content=${3-} type=${4-${3:+application/json}} line value
  status='' media_type='' warnings='' body=''
  [ -z "$type" ] || type="Content-Type: $type"$'\r\n'
  {
    printf '%s %s HTTP/1.0\r\nHost: 127.0.0.1\r\nUser-Agent: service-conformance/reproducer\r\nAccept: %s\r\n%sContent-Length: %d\r\n\r\n%s' \
      "$1" "$2" "${5:-application/json}" "$type" "${#content}" "$content" >&3
    read -r -t 90 _ status _ <&3 || return
    while read -r line value <&3 && [ "$line" != $'\r' ]; do
      value=${value%$'\r'}
      case $line in
      Content-Type:) media_type=${value%%;*} ;;
      Warning:) warnings+=${warnings:+; }$value ;;
      esac
    done
    IFS= read -r -d '' body <&3 || true
  } 3<>"/dev/tcp/127.0.0.1/$proxy_port"
}

# request is send for a step. It gives up on a response that says nothing about Services.
request() {
  last_request=("$@") findings=''
  send "$@" || unfit "no response to $1 $2"
  say "$1 $2: $status" >&2
  [[ $2 != */services/*/proxy* || $status != 50[23] ]] || return 0 # which is about the endpoints of the Service
  case $status:$body in
  401:* | 429:* | 50[234]:* | *'admission webhook \"'* | *'failed calling webhook \"'* | *"ValidatingAdmissionPolicy '"*) unfit "$status ${body:0:600}" ;;
  403:*'"causes"'* | 500:*Status*) ;;
  403:* | 500:*) unfit "$status ${body:0:600}" ;;
  201:*) [[ $2 == */namespaces/$ns* || $2 == *dryRun=All* ]] || created+=("${2%%\?*}/$(field .metadata.name)") ;;
  esac
}

is_accepted() { [[ $status == 2* ]] && waited=0; }

is_rejected() { [[ $status != 2* ]] && waited=0; }

# check_reason STATUS [FIELD...] gives up if the request was rejected for another reason than the reference implementation's.
# A FIELD is the last name in a path, in the singular.
check_reason() {
  [[ $status != 2* ]] || return 0
  local other="the request was rejected for another reason: $status ${body:0:600}" cause key same=yes
  [[ $status != 40[49] || $status == "$1" ]] || unfit "$other"
  shift
  (($# > 0)) || return 0
  for cause in $(field '.details.causes[*].field'); do
    same=''
    [[ $cause != *']' ]] || cause=${cause%'['*}
    cause=${cause##*.}
    for key; do (shopt -s nocasematch && [[ ${cause%s} == "$key" ]]) && return 0; done
  done
  [ -n "$same" ] || unfit "$other"
}

# pause SECONDS sleeps, but no longer than MAX_WAIT.
pause() { sleep $(($1 < ${MAX_WAIT:-$1} ? $1 : ${MAX_WAIT:-$1})); }

# retry SECONDS undoes the last request if it created something, and repeats it. It fails once the time is up.
retry() {
  ((waited++ < $1 && waited <= ${MAX_WAIT:-$1})) || return
  [[ $status != 201 ]] || send DELETE "${last_request[1]%%\?*}/$(field .metadata.name)"
  sleep 1
  request "${last_request[@]}"
}

# field SUBJECT prints a part of the last response: status, media-type, warnings, or a JSONPath into the body.
field() {
  local cluster_ip='"clusterIP": ?"([^"]*)"'
  case $1 in
  status) printf %s "$status" ;;
  media-type) printf %s "$media_type" ;;
  warnings) printf %s "$warnings" ;;
  .spec.clusterIP) [[ $body =~ $cluster_ip ]] && printf %s "${BASH_REMATCH[1]}" ;; # quick, for loops
  *) kubectl label --local -f - read=yes -o "jsonpath={.body$1}" 2>/dev/null <<<'{"apiVersion":"v1","kind":"Response","metadata":{"name":"r"},"body":'"$body}" ;;
  esac
}

# capture VARIABLE JSONPATH keeps a value that the server chose.
capture() {
  printf -v "$1" %s "$(field "$2")"
  [[ ${!1} =~ ^[[:alnum:]:._-]+$ ]] || unfit "the response has no usable $2: ${body:0:600}"
}

# expect SUBJECT OPERATOR VALUE tests the last response.
expect() {
  local seen
  seen=$(field "$1")
  findings+="expected: $1 ${2//-/ } '$3'"$'\n'"observed: '$seen'"$'\n'
  case $2 in
  is) [[ $seen == "$3" ]] ;;
  is-not) [[ $seen != "$3" ]] ;;
  matches) [[ $seen =~ $3 ]] ;;
  does-not-match) ! [[ $seen =~ $3 ]] ;;
  esac
}

# sortable VALUE prints a port or an IP address in columns of a fixed width.
sortable() {
  local gap=: groups=${1//[^:]/} part
  while ((${#gap} + 2 * ${#groups} < 19)); do gap+=0:; done
  local IFS=.:
  for part in ${1/::/$gap}; do printf %5s "$part"; done
}

# expect_between 'JSONPATH...' FIRST LAST tests addresses or node ports in the last response.
expect_between() {
  local next='},{.body' path seen values first last
  values=$(field "${1// /$next}"), first=$(sortable "$2") last=$(sortable "$3") # one call of kubectl reads them all
  for path in $1; do
    seen=${values%%,*} values=${values#*,}
    findings="expected: $path between $2 and $3"$'\n'"observed: '$seen'"$'\n'
    seen=$(sortable "$seen")
    ! [[ $seen < $first || $seen > $last ]] || return
  done
}

need_test_cluster() { [ "${DISPOSABLE-}" = yes ] || unfit "this script is for test clusters, because $1; set DISPOSABLE=yes to run it"; }

need_minor_version() {
  local pattern='"gitVersion": ?"v1\.([0-9]+)'
  request GET /version
  [[ $body =~ $pattern ]] && ((BASH_REMATCH[1] >= $1 && BASH_REMATCH[1] <= $2)) ||
    unfit "the requirement applies from Kubernetes 1.$1 to 1.$2, and this is $(field .gitVersion)"
}

# service_cidrs sets cidrs, such as "10.96.0.0/16,fd00::/108".
service_cidrs() {
  cidrs=${SERVICE_CIDRS-}
  [ -z "$cidrs" ] || return 0
  request GET "/apis/networking.k8s.io/v1/servicecidrs$1"
  cidrs=$(field "$2") cidrs=${cidrs// /,}
  [ -n "$cidrs" ] || unfit "the cluster does not publish its Service CIDRs; set SERVICE_CIDRS, such as 10.96.0.0/16"
}

need_service_cidrs() {
  service_cidrs '' '.items[*].spec.cidrs[*]'
  [ "$cidrs" = "$1" ] || unfit "this script needs the Service CIDR $1, and the cluster has $cidrs"
}

need_families() {
  local cidr families=''
  service_cidrs /kubernetes '.spec.cidrs[*]'
  for cidr in ${cidrs//,/ }; do [[ $cidr == *:* ]] && families+=,IPv6 || families+=,IPv4; done
  [[ ${families#,} == $1 ]] || unfit "this script needs the IP families $1, and the cluster has ${families#,}"
}

need_no_other_services() {
  local others
  request GET /api/v1/services
  others=$(field '.items[?(@.metadata.name!="kubernetes")].metadata.name')
  [ -z "$others" ] || unfit "this script counts on having the Service CIDR to itself, but there are other Services: $others"
}

# need_node_ports RANGE learns the range from the rejection of a dry run.
need_node_ports() {
  local pattern='([0-9]+-[0-9]+)"' range=${NODE_PORTS-30000-32767}
  send POST "/api/v1/namespaces/$ns/services?dryRun=All" '{"metadata":{"name":"range"},"spec":{"type":"NodePort","ports":[{"port":80,"nodePort":1}]}}'
  [[ $status == 422 && $body =~ $pattern ]] && range=${BASH_REMATCH[1]}
  [ "$range" = "$1" ] || unfit "this script needs the node port range $1, and the cluster seems to have $range; if not, set NODE_PORTS"
}

need_unused() {
  local value used
  request GET /api/v1/services
  used=" $(field '.items[*].spec.clusterIPs[*]') $(field '..nodePort') $(field '..healthCheckNodePort') "
  for value; do [[ $used != *" $value "* ]] || unfit "this script needs $value, which a Service is using"; done
}

# create_namespace NAME [LABELS [ANNOTATIONS]]
create_namespace() {
  send POST /api/v1/namespaces '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"'"$1"'","labels":'"${2-null}"',"annotations":'"${3-null}"'}}'
  local optional='"pod-security.kubernetes.io/enforce":"privileged"' labels=${2-}
  if [[ $status == 4* && $labels == *"$optional"* ]]; then # a policy may reserve that label, which few pods need
    labels=${labels/"$optional",/} labels=${labels/,"$optional"/}
    create_namespace "$1" "${labels/"$optional"/}" "${3-null}"
    return
  fi
  [ "$status" = 201 ] || unfit "cannot create a namespace: $status ${body:0:600}"
  created+=("/api/v1/namespaces/$1")
}

# drop_finalizers PATH removes the finalizers that this script has put on the Services in a collection.
drop_finalizers() {
  local name finalizer others
  send GET "$1"
  for name in $(field '.items[*].metadata.name'); do
    send GET "$1/$name"
    others=''
    for finalizer in $(field '.metadata.finalizers[*]'); do
      case $finalizer in service-conformance*/* | conformance.example.*/* | example.com/*) ;; ?*/*) others+=",\"$finalizer\"" ;; esac
    done
    send PATCH "$1/$name" '{"metadata":{"finalizers":['"${others#,}"']}}' application/merge-patch+json
  done
}

# cleanup also gives an error of the shell the status 2, because 1 means that the bug shows.
cleanup() {
  local code=$? path
  trap '' INT TERM
  $undo_traffic
  for path in ${created[@]+"${created[@]}"}; do
    if [[ $path == /api/v1/namespaces/$ns* ]]; then
      send DELETE "$path/services"
      $before_cleanup "$path/services"
      [ -z "${node1-}" ] || kubectl delete pods -n "${path##*/}" --all --grace-period=1 --wait=false >/dev/null
    fi
  done
  for path in ${created[@]+"${created[@]}"}; do send DELETE "$path" || say "could not delete $path" >&2; done
  kill "$proxy"
  [[ $code == 0 || -n $shows_bug ]] || exit 2
}

set -uf
unset ready host_network node1 pod_security pull_secrets
export LC_ALL=C
ns=reproducer-$$-$RANDOM created=() before_cleanup=: undo_traffic=: shows_bug='' findings='' status='' body='' waited=0
command -v kubectl >/dev/null || unfit "kubectl is not installed"
exec 4< <(trap '' INT && exec kubectl proxy --port=0 --accept-paths='@ACCEPTED_PATHS@')
proxy=$!
read -r -t 60 -u 4 proxy_port || unfit "kubectl proxy did not start"
proxy_port=${proxy_port##*:}
trap cleanup EXIT
trap 'unfit interrupted' INT TERM
trap : PIPE
main
passed
