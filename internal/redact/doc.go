// Package redact removes logins from URLs, so that messages and logs can show them. It removes the user's
// name too, since that may be a token.
//
// # Limits
//
// A secret in a URL's path or query is not recognized.
package redact
