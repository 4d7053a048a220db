# Strict where a fault would cost somebody an evening, silent where it is taste.
# Which package may import which is checked by .ci/arrows.
version: "2"
run:
  timeout: 10m
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - gocyclo
    - godot
    - govet
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unused
    - wastedassign
  settings:
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for what you wait for (a channel, a deadline loop), or use testkit.InVirtualTime
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|NewTimer|NewTicker|LoadLocation)$
          msg: in peer/core the time is an argument
        - pattern: ^os\.(Root\.)?Remove(All)?$
          msg: package erase deletes what belongs to volumes, and wants a reason
      analyze-types: true
    gocyclo:
      min-complexity: 20
    godot:
      scope: toplevel
      period: true
      capital: false
    govet:
      enable-all: true
      disable:
        - fieldalignment # order of fields is for the reader
        - shadow         # err in an inner scope is idiomatic
        - unusedwrite    # a value made comparable before it is compared is none
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
          arguments:
            - disableStutteringCheck
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
          arguments:
            - allowRegex: ^_|^(t|b|tb|ctx|cmd|args)$
        - name: var-declaration
        - name: var-naming
          arguments:
            - []
            - []
            - - skip-package-name-checks: true
    staticcheck:
      checks:
        - all
        - -ST1000 # package comments: revive says it
        - -ST1020 # the form of comments: revive says it
        - -ST1021
        - -ST1022
        - -QF1001 # the reader may like the negation where it is
        - -QF1002
        - -QF1008 # an embedded field named is clearer at times
  exclusions:
    presets: [std-error-handling] # Close, Flush, Remove where nothing can be done about it
    rules:
      - path: _test\.go|^scenarios/tests/rig/[^/]+$
        linters: [bodyclose, errcheck, errorlint, forbidigo, gocyclo, misspell, revive]
      - path: ^cmd/orch/internal/clitest/fake # package api describes its methods
        text: exported method
        linters: [revive]
      - path: ^peer/peertest/ # it sleeps in virtual time
        text: wait for what you wait for
        linters: [forbidigo]
      - path-except: ^peer/core/
        text: in peer/core the time is an argument
        linters: [forbidigo]
      - path-except: ^peer/volumes/
        text: package erase deletes
        linters: [forbidigo]
      - path: ^peer/volumes/(erase|volumetest|internal/dirtest)/
        text: package erase deletes
        linters: [forbidigo]
formatters:
  enable:
    - gofmt
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
