# The same Go commands as .ci/run, one a target. Nothing here is needed to build,
# test or contribute: CONTRIBUTING.md gives each command in full.

# The packages whose tests know -long: those that import internal/long.
LONG = $$(go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | grep internal/long | cut -d ' ' -f 1 | grep -v internal/long)

.PHONY: all build vet test wide race tidy fmt mod long fuzz bench bench-trace bench-stm bench-peers bench-p2p bench-raft bench-tendermint testnet view ci

all: build vet test

build:
	CGO_ENABLED=0 go build ./...

vet:
	go vet ./...
	mkdir -p .bin
	go build -o .bin/ ./stm/stmvet ./p2p/linvet ./consensus/rule/rulevet
	go vet -vettool=$(CURDIR)/.bin/stmvet ./...
	go vet -vettool=$(CURDIR)/.bin/linvet ./...
	go vet -vettool=$(CURDIR)/.bin/rulevet ./consensus/...

test:
	go test ./...

wide:
	SYNOD_WIDE=1 go test -timeout 20m ./...

race:
	bash .ci/race

tidy: fmt mod
	go test ./internal/tidy

fmt:
	gofmt -l .

mod:
	go mod tidy -diff

long:
	go test -timeout 4h $(LONG) -long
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
	go test -run '^TestFootprint$$' -count=1 -v ./node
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
	go run ./examples/testnet

# The chain database beside its peers and its bars (docs/chain-costs.md). A quarter of an hour.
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
