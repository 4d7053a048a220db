// Package sanitize removes from messages the parts that can hold a password: the output and the arguments of commands, the options of
// volumes, the credentials in URLs, and tokens. [LogHook] applies all of that to each line of an agent's log.
//
// A log statement should still leave out what it knows to be secret. The hook is for errors that quote other programs.
package sanitize

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api/mounterr"
)

const hidden = "(hidden)"

// Nodes store a failure as a sentence, which other sentences quote and cut. Only the words before a quotation mark it, and nothing marks
// its end, so the rest of the text is hidden. These patterns must keep the wordings of all releases.
var (
	// beforeOutput precedes the output of a health check or a hook.
	beforeOutput = regexp.MustCompile(`(^|[^\w.-])(unhealthy|not healthy within its start timeout|` +
		`post_start (has )?failed(: \S+ exited with code \d+)?): `)

	// beforeOptions precedes the message of a volume driver, which may quote any option in any form.
	beforeOptions = regexp.MustCompile(`(mounting volume[^:]*|failed to (mount local|populate) volume|network volume address|` +
		`mount device url|VolumeDriver\.\w+|(^|: )create [\w.-]+|running volume create option): `)

	// beforeSecret precedes other text that only a log omits: the reason in the action for a task, which can quote any error of an engine;
	// the output of a hook or a credential helper; the arguments in a command that was given as one word; and the value of a setting with a
	// telling name, which may contain spaces.
	beforeSecret = regexp.MustCompile(`(attempt |report \S+)@\d+ \w+: |exited with code \d+: |credential store failed: |` +
		`(cannot run|exec:) \\?"[^\s"=]*[\s=]|(?i:(pass|password|passwd|secret|token)=)`)
)

// mountCause matches the usual causes of a failed mount, which reveal no option.
var mountCause = regexp.MustCompile(`: (permission denied|operation not (permitted|supported)|invalid argument|no route to host|` +
	`no such (device|host|file or directory)|connection (refused|timed out)|host is down|network is unreachable|no space left on device)`)

// credentials match a credential, with the text before it as the first group and any text after it as the second.
var credentials = []*regexp.Regexp{
	regexp.MustCompile(`(://)\S*(@)`),                                      // the user and password of a URL
	regexp.MustCompile(`(://[^\s"?]*\?)[^\s"]+`),                           // the query of a URL
	regexp.MustCompile(`(orch-(?:(?:api|join|session)-\d|code)-)[^\s"&]+`), // a token or a sign-in code
}

// WithoutOutput hides the output of a health check or a post_start hook that a text quotes.
func WithoutOutput(text string) string { return hideAfter(beforeOutput, text) }

// WithoutVolumeMessage hides the message of a volume driver that a text quotes, except for a common cause.
func WithoutVolumeMessage(text string) string {
	at := beforeOptions.FindStringIndex(text)
	if at == nil {
		return text
	}
	return text[:at[1]] + hidden + mountCause.FindString(text[at[0]:])
}

func hideAfter(pattern *regexp.Regexp, text string) string {
	if at := pattern.FindStringIndex(text); at != nil {
		return text[:at[1]] + hidden
	}
	return text
}

// Program returns what a log may say of a command: its first word. That excludes the arguments of a command line that was given as one
// word, and the value of a leading NAME=VALUE.
func Program(command []string) string {
	if len(command) == 0 {
		return ""
	}

	program := command[0]
	if end := strings.IndexAny(program, "= \t\r\n"); end >= 0 {
		program = program[:end]
	}
	return fmt.Sprintf("%.80s", program)
}

// ForLog hides all parts of a text that can hold a password.
func ForLog(text string) string {
	text = mounterr.WithoutOptions(text)
	text = WithoutVolumeMessage(WithoutOutput(text))
	for _, pattern := range credentials {
		text = pattern.ReplaceAllString(text, "${1}"+hidden+"${2}")
	}
	return hideAfter(beforeSecret, text)
}

// LogHook applies [ForLog] to the message and the fields of each entry of a logger.
type LogHook struct{}

// Levels implements [logrus.Hook].
func (LogHook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements [logrus.Hook]. The entry is the logger's own copy, so it can be changed.
func (LogHook) Fire(entry *logrus.Entry) error {
	entry.Message = ForLog(entry.Message)
	for key, value := range entry.Data {
		text := fmt.Sprint(value)
		if clean := ForLog(text); clean != text {
			entry.Data[key] = clean
		}
	}
	return nil
}
