version: "2"
run:
  timeout: 10m
linters:
  default: none
  enable:
    - bodyclose
    - errcheck
    - errorlint
    - exhaustive
    - govet
    - ineffassign
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unused
    - usetesting
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Listener).Close
        - (*database/sql.DB).Close
        - (*database/sql.Rows).Close
        - os.Remove
        - os.RemoveAll
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    exhaustive:
      check: [switch, mapliteral]
      only-types: ['/colkind\.Kind$']
    staticcheck:
      # errcheck wants the blank where an error is received and dropped; S1005 does not.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -S1005]
    sloglint:
      kv-only: true
      static-msg: true
      key-naming-case: snake
    revive:
      rules:
        - name: package-comments
        - name: exported
        - name: error-strings
        - name: error-naming
        - name: receiver-naming
        - name: indent-error-flow
        - name: var-naming
        - name: unreachable-code
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    rules:
      - path: _test\.go
        linters: [revive]
        text: "should have (a package )?comment"
      # S2 is a stored format of the log, which the nodes of earlier releases must be able to read.
      - linters: [staticcheck]
        text: 'SA1019: .*compress/s2\.Encode '
issues:
  # A new kind of column causes the same message at every place that must handle it. Show them all.
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gofumpt]
  settings:
    gofumpt:
      module-path: forebay
  exclusions:
    # It has another module path. `make lint` runs gofumpt itself on its files.
    paths: [sinks/example]
