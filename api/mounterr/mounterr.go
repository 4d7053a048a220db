// Package mounterr removes mount options, which may contain a password, from the error messages of container engines.
package mounterr

import (
	"regexp"
	"strings"
)

// options matches "mount SOURCE:TARGET, data: OPTIONS: CAUSE". A stored message may be cut before the cause, or continue after it.
var options = regexp.MustCompile(`(?s)(\bmount .*?), data: .*?(: [a-z]+[ /][a-z /-]+(?:[;(…]|$)|$)`)

// WithoutOptions returns a message without the options of the failed mounts that it quotes.
func WithoutOptions(message string) string {
	if !strings.Contains(message, ", data: ") {
		return message
	}
	return options.ReplaceAllString(message, "$1$2")
}
