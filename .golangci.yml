# For those who run golangci-lint in their editor. What CI asks for is
# `make lint`: gofumpt, go vet, staticcheck and internal/test/deptest.
version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errorlint
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - noctx
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unparam
    - unused
  settings:
    errcheck:
      check-blank: false
    govet:
      enable:
        - nilness
        - shadow
  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters: [noctx, unparam]
formatters:
  enable:
    - gofumpt
