package redact

import (
	"regexp"
	"strings"
)

const mask = "***"

// URL returns an address with a mask in place of its login. The address may lack its scheme or be
// malformed, as it is if the password holds a slash. A path with an @ after a port looks just like that,
// and is masked too.
func URL(address string) string {
	end := strings.LastIndex(address, "@")
	if end < 0 {
		return address
	}
	login := address[:end]
	if scheme, rest, ok := strings.Cut(login, "://"); ok && !strings.Contains(scheme, ":") {
		login = rest
	}
	isPath := strings.Contains(login, "/") && !strings.Contains(login, ":")
	if isPath {
		return address
	}
	return address[:end-len(login)] + mask + address[end:]
}

// Text masks each login with a password in the HTTP URLs of a message. Unlike [URL], it takes digits
// before a slash for a port, since the paths of requests often hold an @.
func Text(message string) string {
	const (
		scheme   = `(?i)(https?:/+)` // a URL that was taken for a file's name has lost a slash
		user     = `[^\s/:\["]*`
		password = `\d*([^\d/\s"]\S*)?`
	)
	return regexp.MustCompile(scheme+user+":"+password+"@").ReplaceAllString(message, "${1}"+mask+"@")
}
