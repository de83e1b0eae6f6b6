# golangci-lint 2, run by make lint.
version: "2"
run:
  timeout: 15m
linters:
  default: none
  enable:
    - bodyclose      # response bodies are closed
    - copyloopvar
    - depguard       # who may import whom: docs/architecture.md
    - durationcheck  # no duration times duration
    - errcheck
    - errorlint      # errors are compared with errors.Is and errors.As
    - gocritic
    - gosec
    - govet
    - ineffassign
    - misspell
    - modernize      # what the language and its library do by themselves now
    - nilerr         # an error that is left aside is explained
    - noctx          # what waits can be interrupted
    - nolintlint     # every exception is needed and explained
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
  # contextcheck is left out. It finds cleanup alone, which outlives the context of its caller on purpose.
  settings:
    gosec:
      excludes:
        - G103 # system calls of terminals and of the network need unsafe
        - G104 # errcheck is exact
        - G115 # ports, octets and counts are in range where they are made
        - G204 # the lab and kind run programs whose names users give
        - G301 # reports and programs are for others to read
        - G302
        - G304 # users name the files
        - G306
        - G404 # checks and worlds draw from seeds, so that a run can be repeated
        - G702 # it starts itself
        - G703 # users name the files
        - G704 # a run dials what its user names
        - G705 # text/plain is no page
    modernize:
      disable: [stringsbuilder] # a few short pieces read better as a sum
    depguard:
      # A longer path wins over a shorter one.
      rules:
        spec:
          list-mode: lax
          files: ["**/framework/spec/**"]
          allow: [github.com/service-conformance/conformance/framework/spec]
          deny: &everything
            - {pkg: github.com/service-conformance/conformance/framework, desc: the ground floor knows nothing above it}
            - {pkg: github.com/service-conformance/conformance/internal, desc: the ground floor knows nothing above it}
            - {pkg: github.com/service-conformance/conformance/suites, desc: only cmd knows the suites}
        candidate:
          list-mode: lax
          files: ["**/framework/candidate/**"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/internal/leaktest]
          deny: *everything
        check:
          list-mode: lax
          files: ["**/framework/check/**"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/framework/check, github.com/service-conformance/conformance/internal/consulted, github.com/service-conformance/conformance/internal/verdict, github.com/service-conformance/conformance/internal/hazard, github.com/service-conformance/conformance/internal/transcript, github.com/service-conformance/conformance/internal/kubeconfig, github.com/service-conformance/conformance/internal/memory, github.com/service-conformance/conformance/internal/leaktest]
          deny: *everything
        suites:
          list-mode: lax
          files: ["**/suites/**"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/framework/check, github.com/service-conformance/conformance/internal/history, github.com/service-conformance/conformance/internal/scenario]
          deny:
            - {pkg: github.com/service-conformance/conformance/framework, desc: "a check sees the candidate through framework/check, and never knows a tier"}
            - {pkg: github.com/service-conformance/conformance/internal, desc: "a check sees the candidate through framework/check, and never knows a tier"}
        alone:
          list-mode: lax
          files: ["**/internal/scratch/**", "**/internal/wholefile/**", "**/internal/owned/**", "**/internal/processgroup/**", "**/internal/memory/**", "**/internal/leaktest/**", "**/internal/certificates/**", "**/internal/history/**", "**/internal/lab/download/**", "**/internal/lab/network/**", "**/internal/agent/image/**", "**/internal/agent/embedded/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/internal/scratch
            - github.com/service-conformance/conformance/internal/wholefile
            - github.com/service-conformance/conformance/internal/lab/download
            - github.com/service-conformance/conformance/internal/lab/network
            - github.com/service-conformance/conformance/internal/agent
          deny: *everything
        apiservers:
          list-mode: lax
          files: ["**/internal/apiservers/**", "!$test"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate]
          deny: *everything
        differential:
          list-mode: lax
          files: ["**/internal/differential/*.go", "!$test"]
          allow: [github.com/service-conformance/conformance/framework/spec]
          deny: *everything
        differential-planes:
          list-mode: lax
          files: ["**/internal/differential/dns/**", "**/internal/differential/pair/**", "**/internal/differential/traffic/**", "!$test"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/internal/scenario, github.com/service-conformance/conformance/internal/differential/pair, github.com/service-conformance/conformance/internal/differential/random]
          deny: *everything
        scenario:
          list-mode: lax
          files: ["**/internal/scenario/**", "!$test"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/internal/scenario, github.com/service-conformance/conformance/internal/wholefile]
          deny: *everything
        tiers:
          list-mode: lax
          files: ["**/framework/reference/**", "**/internal/lab/**", "**/framework/cluster/**", "**/framework/kindcluster/**", "**/internal/agent/**", "**/internal/traffic/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: a tier knows no suite}
            - {pkg: github.com/service-conformance/conformance/framework/check, desc: a tier knows no check}
            - {pkg: github.com/service-conformance/conformance/framework/report, desc: a tier knows no report}
            - {pkg: github.com/service-conformance/conformance/framework/runner, desc: a tier does not run checks}
            - {pkg: github.com/service-conformance/conformance/internal/clusterrun, desc: a tier does not run checks}
        reference:
          list-mode: lax
          files: ["**/framework/reference/**"]
          deny:
            - {pkg: k8s.io/kubernetes, desc: the reference is an independent reading of the specification}
            - {pkg: k8s.io/apiserver, desc: the reference is an independent reading of the specification}
            - {pkg: github.com/service-conformance/conformance/internal/lab, desc: no tier knows another one}
            - {pkg: github.com/service-conformance/conformance/framework/cluster, desc: no tier knows another one}
            - {pkg: github.com/service-conformance/conformance/framework/kindcluster, desc: no tier knows another one}
        others:
          list-mode: lax
          files: ["**/internal/lab/**", "**/framework/cluster/**", "**/framework/kindcluster/**", "**/internal/agent/**", "**/internal/traffic/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/framework/reference, desc: no tier knows another one}
            - {pkg: k8s.io/kubernetes, desc: "its programs are run, and its code is not linked"}
        # The rooms of the lab, from the lowest: each imports only those before it.
        lab-process:
          list-mode: lax
          files: ["**/internal/lab/process/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/isolation, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/programs, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        lab-isolation:
          list-mode: lax
          files: ["**/internal/lab/isolation/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/programs, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        lab-programs:
          list-mode: lax
          files: ["**/internal/lab/programs/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        lab-controlplane:
          list-mode: lax
          files: ["**/internal/lab/controlplane/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        lab-dataplane:
          list-mode: lax
          files: ["**/internal/lab/dataplane/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        lab-itself:
          list-mode: lax
          files: ["**/internal/lab/*.go", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/lab/standing, desc: a room of the lab imports only lower ones}
        report:
          list-mode: lax
          files: ["**/framework/report/**", "**/framework/runner/**", "**/framework/words/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: only cmd knows the suites}
            - {pkg: github.com/service-conformance/conformance/framework/reference, desc: only cmd knows the tiers}
            - {pkg: github.com/service-conformance/conformance/internal/lab, desc: only cmd knows the tiers}
            - {pkg: github.com/service-conformance/conformance/framework/cluster, desc: only cmd knows the tiers}
            - {pkg: github.com/service-conformance/conformance/framework/kindcluster, desc: only cmd knows the tiers}
        pipeline:
          list-mode: lax
          files: ["**/internal/pipeline/**", "**/internal/durations/**", "**/internal/options/**", "**/internal/hazard/**", "**/framework/gotest/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/framework/runner
            - github.com/service-conformance/conformance/framework/report
            - github.com/service-conformance/conformance/internal/pipeline
            - github.com/service-conformance/conformance/internal/durations
            - github.com/service-conformance/conformance/internal/plaintext
            - github.com/service-conformance/conformance/internal/yamlfile
          deny: *everything
        clusterrun:
          list-mode: lax
          files: ["**/internal/clusterrun/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: only cmd knows the suites}
            - {pkg: github.com/service-conformance/conformance/framework/reference, desc: it is about clusters}
            - {pkg: github.com/service-conformance/conformance/internal/lab, desc: it is about clusters}
        e2e:
          list-mode: lax
          files: ["**/framework/e2e/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: users import the suites}
            - {pkg: github.com/service-conformance/conformance/framework/reference, desc: it is about clusters}
            - {pkg: github.com/service-conformance/conformance/internal/lab, desc: it is about clusters}
        e2e-framework:
          list-mode: lax
          files: ["$all", "!**/framework/e2e/**"]
          deny:
            - {pkg: sigs.k8s.io/e2e-framework, desc: only framework/e2e knows e2e-framework}
            - {pkg: github.com/service-conformance/conformance/framework/e2e, desc: "it is for users, and the program stays without e2e-framework"}
        selftest:
          list-mode: lax
          files: ["**/internal/selftest/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: only cmd knows the suites}
            - {pkg: github.com/service-conformance/conformance/internal/lab, desc: the self-test is about the reference}
            - {pkg: github.com/service-conformance/conformance/framework/cluster, desc: the self-test is about the reference}
            - {pkg: github.com/service-conformance/conformance/framework/kindcluster, desc: the self-test is about the reference}
    errcheck:
      exclude-functions:
        # Output for people: there is nobody to tell that standard output is gone.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # Bugs and simplifications; matters of taste are left to the author.
      checks: [all, "-ST*", "-QF*", ST1005, ST1012]
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
          arguments:
            # The matchers and blocks of the suites are a language of their own.
            - allowed-packages: [github.com/onsi/ginkgo/v2, github.com/onsi/gomega]
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unreachable-code
        - name: var-declaration
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      - path: _test\.go|internal/lab/fakes/
        linters: [errcheck]
      # It does not see bodies that another function has closed, or closes.
      - path: _test\.go
        linters: [bodyclose]
      # A test ends with its process. Its secrets and its networks are its own.
      - path: _test\.go|internal/lab/fakes/
        linters: [noctx, gosec]
      # To listen does not wait. What a run starts outlives the context of its start, and its owner stops it with its group.
      - linters: [noctx]
        text: net.Listen must not be called|os/exec.Command must not be called
      # The name of what a check makes is said where it is used.
      - linters: [unparam]
        text: always receives
      # The core/v1 Endpoints that the project serves and watches are deprecated, and part of the specification all the same.
      - linters: [staticcheck]
        text: "SA1019: .*v1\\.Endpoint(s|Subset) is deprecated"
      # These packages are deprecated for users, not for this module.
      - linters: [staticcheck]
        text: "SA1019: .*service-conformance/conformance/framework/.* is deprecated: This package is an implementation detail"
      # A function that is called twice is compared with itself on purpose.
      - path: _test\.go
        linters: [staticcheck]
        text: SA4000
formatters:
  enable: [gofmt]
