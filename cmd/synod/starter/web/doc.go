// Command web serves the chain's web page. It also serves Synod's JavaScript client, and passes that
// client's requests below /node/ on to a node, so that the page needs neither a bundler nor --cors.
package main
