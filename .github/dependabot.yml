# Most nested modules require the main one, and stop building when its dependencies are raised without
# theirs. Dependabot leaves their indirect dependencies alone, so run this on its branch before merging:
#
#   git ls-files '*go.mod' | xargs -n1 dirname | xargs -I{} go -C {} mod tidy
version: 2
updates:
  # The library, its adapters and its examples move together, in one pull request.
  - package-ecosystem: gomod
    directories: ["/", "/examples/simplex", "/interop/*", "/interop/abci/latestsdk"]
    schedule:
      interval: monthly
    groups:
      go:
        patterns: ["*"]
    ignore:
      - dependency-name: github.com/synodkit/synod* # replaced by this checkout
      - dependency-name: github.com/cometbft/* # the version of ABCI is chosen by hand
        update-types: ["version-update:semver-major", "version-update:semver-minor"]

  # Published figures and compatibility checks name these versions, so they get only security updates.
  - package-ecosystem: gomod
    directories:
      - /bench
      - /bench/avalanchego
      - /bench/cometbft
      - /bench/hotstuff
      - /bench/internal/commit
      - /bench/parts
      - /bench/service
      - /bench/smartbft
      - /bench/zrnt
      - /interop/abci/sdkapp
    schedule:
      interval: monthly
    open-pull-requests-limit: 0

  - package-ecosystem: gomod
    directory: /.ci/tools
    schedule:
      interval: monthly
    allow: # go.mod lists the tools as indirect, which Dependabot skips by default
      - dependency-name: github.com/rhysd/actionlint
        dependency-type: all
      - dependency-name: golang.org/x/exp
        dependency-type: all
      - dependency-name: honnef.co/go/tools
        dependency-type: all
    groups:
      tools:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
