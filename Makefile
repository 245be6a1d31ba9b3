# The same Go commands as .ci/run, one a target. Nothing here is needed to build,
# test or contribute: CONTRIBUTING.md gives each command in full.

# The packages whose tests know -long: those that import internal/long, and an example that users copy, which has its own flag.
LONG = ./examples/broadcast $$(go list -tags wide -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | grep internal/long | cut -d ' ' -f 1 | grep -v internal/long)

# These flags save compile time: no C code, no debug information, no go vet in go test, and no garbage
# collection until the compiler is large. .ci/run has the same ones, and so shares the build cache.
FAST = CGO_ENABLED=0 GOFLAGS="$$(go env GOFLAGS) '-toolexec=env GOGC=off GOMEMLIMIT=3GiB' -gcflags=all=-dwarf=false -trimpath -ldflags=-w -vet=off"

.PHONY: all run build vet test wide race tidy fmt mod long fuzz bench bench-trace bench-stm bench-peers bench-p2p bench-raft bench-tendermint testnet view ci

all: build vet test

# make run ARGS='up --nodes 4'
run:
	$(FAST) go run ./cmd/synod $(ARGS)

build:
	$(FAST) go build ./...

vet:
	$(FAST) go vet -tags wide ./...
	mkdir -p .bin
	$(FAST) go build -o .bin/ ./stm/stmvet ./p2p/linvet ./consensus/rule/rulevet
	$(FAST) go vet -tags wide -vettool=$(CURDIR)/.bin/stmvet ./...
	$(FAST) go vet -tags wide -vettool=$(CURDIR)/.bin/linvet ./...
	$(FAST) go vet -tags wide -vettool=$(CURDIR)/.bin/rulevet ./consensus/...

test:
	$(FAST) go test ./...

wide:
	$(FAST) SYNOD_WIDE=1 go test -tags wide -timeout 20m ./...

race:
	bash .ci/race

tidy: fmt mod
	go test ./internal/tidy

fmt:
	gofmt -l .

mod:
	go mod tidy -diff

long:
	$(FAST) go test -tags wide -timeout 4h $(LONG) -long
	cd interop/gouroboros && go test ./...

# make fuzz PKG=./chain FUZZ=FuzzDecodeHeader
fuzz:
	go test -run '^$$' -fuzz '^$(FUZZ)$$' -fuzztime 1m $(PKG)

bench:
	go test -run '^$$' -bench . -benchmem ./...

# Every row beside its peers, medians, with the ratio that must hold and the one we aim at.
bench-stm:
	go test ./stm -count=1 -timeout 60m -run '^TestTable$$' -table . -v

# Beside peers that the main module does not depend on.
bench-peers:
	cd bench && go test -run '^$$' -bench . -benchmem ./...

# What sessions, their codec, and the spreading of blocks cost, each beside a peer.
bench-p2p:
	SYNOD_WIDE=1 go test -run '^TestFootprint$$' -count=1 -v ./node
	go test -run '^$$' -bench '^Benchmark(Memory|Codec|Headers)$$' ./p2p/protogen/gen ./p2p/libp2p
	cd bench && go test -run '^$$' -bench '^Benchmark(BlockToAll|Burst)$$' .
	cd bench && go test -run '^$$' -bench '^BenchmarkHeaderBesideBulk$$' -benchtime 2000x .
	cd interop/gouroboros && go test -run '^$$' -bench . .

# Raft beside etcd's RawNode, and Tendermint beside CometBFT: the quotients are printed.
bench-raft:
	cd bench && go test -run '^$$' -bench . -benchtime 5x ./raft

bench-tendermint:
	cd bench/cometbft && go test -run '^$$' -bench Race -benchtime 3x .

bench-trace:
	go test -run '^$$' -bench . -benchmem ./trace/...

testnet:
	go run ./cmd/synod

# Chain selection and the mempool, beside their baselines (bench/README.md). A quarter of an hour.
.PHONY: bench-chain
bench-chain:
	go test ./chainsel -run '^$$' -bench 'BulkSync|Restart' -benchtime 3x -timeout 30m -long
	go test ./chainsel ./mempool -run '^$$' -bench 'Switch|Proven|Snapshot|Touched' -timeout 30m -long
	go test ./p2p/blockfetch -run '^$$' -bench Decide
	cd bench/cometbft && go test -run '^$$' -bench Pool -benchtime 7x

# Space-time diagrams of four failures, as pages and, with Chromium on the PATH, as pictures.
view:
	go test ./sim/view -count=1 -run '^TestPictures$$' -pictures $(CURDIR)/.bin/view -v

ci:
	bash .ci/run
