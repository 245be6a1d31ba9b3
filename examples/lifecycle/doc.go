// Command lifecycle simulates the whole life of networks under every protocol of the catalogue.
//
//	go run ./examples/lifecycle --subject tendermint --seeds 10
//	go run ./examples/lifecycle --subject peers,liar --for 30m
//	go run ./examples/lifecycle --subject stake
//	go run ./examples/lifecycle --long --for 4h
//
// Package sim/lifecycle describes the campaign, and runs it on an application of your own.
package main
