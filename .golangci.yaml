# golangci-lint 2, run by make lint.
version: "2"
run:
  timeout: 15m
  build-tags: [lab, kind] # the tests of real programs, too
linters:
  default: none
  enable:
    - bodyclose      # response bodies are closed
    - copyloopvar
    - depguard       # who may import whom: docs/contributing/architecture.md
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
  # lll and gocognit apply only to new code, so make lint runs them in a second pass.
  settings:
    lll:
      line-length: 160
      tab-width: 1
    gocognit:
      min-complexity: 30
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
      disable:
        - embedlit # literals name the embedded type, such as ObjectMeta, as those in Kubernetes do
        - stringsbuilder # a few short pieces read better as a sum
    depguard:
      # A longer path wins over a shorter one.
      rules:
        spec:
          list-mode: lax
          files: ["**/framework/spec/**"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/internal/util, github.com/service-conformance/conformance/internal/catalogue/deviation, github.com/service-conformance/conformance/internal/catalogue/provenance]
          deny: &everything
            - {pkg: github.com/service-conformance/conformance/framework, desc: imports run one way, see docs/contributing/architecture.md}
            - {pkg: github.com/service-conformance/conformance/internal, desc: imports run one way, see docs/contributing/architecture.md}
            - {pkg: github.com/service-conformance/conformance/suites, desc: only internal/cli knows the suites}
        candidate:
          list-mode: lax
          files: ["**/framework/candidate/**"]
          allow: [github.com/service-conformance/conformance/framework/spec, github.com/service-conformance/conformance/framework/candidate, github.com/service-conformance/conformance/internal/environment, github.com/service-conformance/conformance/internal/util, github.com/service-conformance/conformance/internal/testutil/leaktest]
          deny: *everything
        # From the lowest layer. Of framework/, internal/ imports only spec, candidate, check and the allocator's contract.
        util:
          list-mode: lax
          files: ["**/internal/util/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/internal/util
          deny: *everything
        environment:
          list-mode: lax
          files: ["**/internal/environment/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/internal/util
          deny: *everything
        catalogue-and-contract:
          list-mode: lax
          files: ["**/internal/catalogue/**", "**/internal/contract/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
          deny: *everything
        result:
          list-mode: lax
          files: ["**/internal/result/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
          deny: *everything
        model:
          list-mode: lax
          files: ["**/internal/model/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/model
          deny: *everything
        check:
          list-mode: lax
          files: ["**/framework/check/**", "**/internal/check/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model
            - github.com/service-conformance/conformance/internal/check
            - github.com/service-conformance/conformance/framework/check
          deny: *everything
        around-a-check:
          list-mode: lax
          files: ["**/internal/check/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/framework/check, desc: "imports run one way, see docs/contributing/architecture.md"}
        below-the-state:
          list-mode: lax
          files: ["**/internal/check/**", "!**/internal/check/state/**", "!**/internal/check/control/**", "!**/internal/check/invariant/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/check/state, desc: only controls and invariants report to the running check}
            - {pkg: github.com/service-conformance/conformance/internal/check/control, desc: only controls and invariants report to the running check}
            - {pkg: github.com/service-conformance/conformance/internal/check/invariant, desc: only controls and invariants report to the running check}
        tier:
          list-mode: lax
          files: ["**/internal/tier/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/framework/reference/allocator
            - github.com/service-conformance/conformance/internal/tier
          deny: *everything
        engine:
          list-mode: lax
          files: ["**/internal/engine/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model
            - github.com/service-conformance/conformance/internal/check
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/internal/engine
          deny: *everything
        report:
          list-mode: lax
          files: ["**/internal/report/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model/bands
            - github.com/service-conformance/conformance/internal/report
          deny: *everything
        run:
          list-mode: lax
          files: ["**/internal/run/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model
            - github.com/service-conformance/conformance/internal/check
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/internal/tier
            - github.com/service-conformance/conformance/internal/report
            - github.com/service-conformance/conformance/internal/run
          deny: *everything
        selfcheck:
          list-mode: lax
          files: ["**/internal/selfcheck/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model
            - github.com/service-conformance/conformance/internal/check
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/internal/tier/reference
            - github.com/service-conformance/conformance/internal/report
            - github.com/service-conformance/conformance/internal/run
            - github.com/service-conformance/conformance/internal/selfcheck
          deny: *everything
        cli:
          list-mode: lax
          files: ["**/internal/cli/**", "!$test"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/internal/
            - github.com/service-conformance/conformance/suites/
          deny: *everything
        suites:
          list-mode: lax
          files: ["**/suites/**"]
          allow:
            - github.com/service-conformance/conformance/framework/spec
            - github.com/service-conformance/conformance/framework/candidate
            - github.com/service-conformance/conformance/internal/util
            - github.com/service-conformance/conformance/internal/catalogue
            - github.com/service-conformance/conformance/internal/environment
            - github.com/service-conformance/conformance/internal/contract
            - github.com/service-conformance/conformance/internal/result
            - github.com/service-conformance/conformance/internal/model
            - github.com/service-conformance/conformance/internal/check
            - github.com/service-conformance/conformance/framework/check
            - github.com/service-conformance/conformance/internal/engine
            - github.com/service-conformance/conformance/suites/
          deny: *everything
        library:
          list-mode: lax
          files: ["**/framework/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/suites, desc: "users import the suites"}
            - {pkg: github.com/service-conformance/conformance/internal/cli, desc: "the library has no commands"}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab, desc: "the library has no lab"}
        testutil:
          list-mode: lax
          files: ["$all", "!$test", "!**/internal/testutil/**"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/testutil, desc: "only tests may import it"}
        e2e-framework:
          list-mode: lax
          files: ["$all", "!**/framework/e2e/**"]
          deny:
            - {pkg: sigs.k8s.io/e2e-framework, desc: "only framework/e2e knows e2e-framework"}
            - {pkg: github.com/service-conformance/conformance/framework/e2e, desc: "it is for users, and the program stays without e2e-framework"}
        pipeline:
          list-mode: lax
          files: ["**/internal/run/pipeline/**", "**/internal/run/runner/**", "**/framework/gotest/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier, desc: "the caller provides the tier"}
        reference:
          list-mode: lax
          files: ["**/internal/tier/reference/**"]
          deny:
            - {pkg: k8s.io/kubernetes, desc: "the reference is an independent reading of the specification"}
            - {pkg: k8s.io/apiserver, desc: "the reference is an independent reading of the specification"}
            - {pkg: github.com/service-conformance/conformance/internal/catalogue/servicefield, desc: "the reference is an independent reading of the specification"}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab, desc: "no tier knows another one"}
            - {pkg: github.com/service-conformance/conformance/internal/tier/cluster, desc: "no tier knows another one"}
            - {pkg: github.com/service-conformance/conformance/internal/tier/kindcluster, desc: "no tier knows another one"}
        real-tiers:
          list-mode: lax
          files: ["**/internal/tier/lab/**", "**/internal/tier/cluster/**", "**/internal/tier/kindcluster/**", "**/internal/tier/agent/**", "**/internal/tier/traffic/**", "**/internal/tier/apiservers/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/reference, desc: "no tier knows another one"}
            - {pkg: k8s.io/kubernetes, desc: "its programs are run, and its code is not linked"}
        # The rooms of the lab, from the lowest: each imports only those before it.
        lab-process:
          list-mode: lax
          files: ["**/internal/tier/lab/process/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/isolation, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/programs, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
        lab-isolation:
          list-mode: lax
          files: ["**/internal/tier/lab/isolation/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/programs, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
        lab-programs:
          list-mode: lax
          files: ["**/internal/tier/lab/programs/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/controlplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
        lab-controlplane:
          list-mode: lax
          files: ["**/internal/tier/lab/controlplane/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/dataplane, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
        lab-dataplane:
          list-mode: lax
          files: ["**/internal/tier/lab/dataplane/**", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab$, desc: a room of the lab imports only lower ones}
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
        lab-itself:
          list-mode: lax
          files: ["**/internal/tier/lab/*.go", "!$test"]
          deny:
            - {pkg: github.com/service-conformance/conformance/internal/tier/lab/standing, desc: a room of the lab imports only lower ones}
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
            - allowed-packages: [github.com/onsi/ginkgo/v2, github.com/onsi/gomega, github.com/service-conformance/conformance/internal/model/steps]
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
      - path: _test\.go|internal/testutil/fakes/
        linters: [errcheck]
      # It does not see bodies that another function has closed, or closes.
      - path: _test\.go
        linters: [bodyclose]
      # A test ends with its process. Its secrets and its networks are its own.
      - path: _test\.go|internal/testutil/fakes/
        linters: [noctx, gosec]
      # To listen does not wait. What a run starts outlives the context of its start, and its owner stops it with its group.
      - linters: [noctx]
        text: net.Listen must not be called|os/exec.Command must not be called
      # The name of what a check makes is said where it is used.
      - linters: [unparam]
        text: always receives
      # These parts of the API are deprecated, and part of the specification all the same.
      - linters: [staticcheck]
        text: "SA1019: .*v1\\.(Endpoint(s|Subset)|ServiceSpec\\)\\.LoadBalancerIP|ServiceTrafficDistributionPreferClose|PodUnknown) is deprecated"
      # A fault ignores an error on purpose.
      - path: internal/tier/reference/.*/faults_
        linters: [nilerr]
      # These URL paths consist of the name of a stored Service, or of constants and a parsed version.
      - path: internal/check/invariant/repairrace\.go|internal/tier/lab/programs/(fetch|published)\.go
        linters: [gosec]
        text: G125
      # A function that is called twice is compared with itself on purpose.
      - path: _test\.go
        linters: [staticcheck]
        text: SA4000
formatters:
  enable: [gofmt]
