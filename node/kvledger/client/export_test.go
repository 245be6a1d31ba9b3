package client

import "net/http"

// UseTransport lets a test reach a node without a socket.
func (c *Client) UseTransport(t http.RoundTripper) { c.node.HTTP().Transport = t }
