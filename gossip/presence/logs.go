package presence

import (
	"bytes"
	stdlog "log"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
)

// serfDebug lists messages that Serf and memberlist log as errors or warnings, although they are
// normal when a node dies or checks whether the port is open.
var serfDebug = []string{
	"Failed fallback", "Push/Pull with", "Failed to send", "failed to receive: EOF", "Error accepting",
	"connection refused", "connection reset", "broken pipe", "i/o timeout",
	"Shutdown without a Leave", "network is unreachable", "discarding stream with unacceptable label",
	ErrVersions.Error(),                            // logged once by gatekeeper
	errPrivate.Error(), "ping for unexpected node", // behind NAT, a member in another home may have the address of this node
}

// serfInfo lists messages that are not about a fault, but worth knowing. They are repeated with
// every probe.
var serfInfo = []string{"over TCP but UDP probes failed"}

// serfOncePerMinute lists messages caused by somebody without the key. Anybody can cause any number
// of them, so they are logged at most once a minute.
var serfOncePerMinute = []string{
	"keys could decrypt", "unsupported encryption version", "payload is too small to decrypt", "cannot decrypt empty payload",
	"cannot decode label", "label header cannot be empty", "unacceptable label", "UDP packet too short",
}

// nodeIDs matches the IDs of nodes in what Serf logs.
var nodeIDs = regexp.MustCompile(`\b12D3KooW\w+`)

// serfLogger returns a logger for Serf and memberlist that writes to log. Their errors become
// warnings at most: this package handles errors, or reports them to the user. nameOf returns the
// name of a node.
func serfLogger(log logrus.FieldLogger, nameOf func(id string) string) *stdlog.Logger {
	return stdlog.New(&serfLogWriter{log: log.WithField("from", "serf"), nameOf: nameOf}, "", 0)
}

// serfLogWriter is used by a single logger, which writes one line at a time.
type serfLogWriter struct {
	log         logrus.FieldLogger
	nameOf      func(id string) string
	lastLimited time.Time // when a message of serfOncePerMinute was last logged
}

func (w *serfLogWriter) Write(p []byte) (int, error) {
	level, msg := parseSerfLog(string(bytes.TrimSpace(p)))
	if level == logrus.WarnLevel && containsAny(msg, serfOncePerMinute...) {
		if now := time.Now(); now.Sub(w.lastLimited) < time.Minute {
			level = logrus.DebugLevel
		} else {
			w.lastLimited = now
		}
	}
	if level != logrus.DebugLevel {
		msg = nodeIDs.ReplaceAllStringFunc(msg, w.nameOf)
	}
	w.log.WithFields(nil).Log(level, msg)
	return len(p), nil
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// parseSerfLog splits "[ERR] memberlist: text" into a level and a text.
func parseSerfLog(line string) (logrus.Level, string) {
	level, msg := logrus.DebugLevel, line
	if rest, ok := strings.CutPrefix(line, "["); ok {
		if name, text, ok := strings.Cut(rest, "] "); ok {
			msg = text
			switch name {
			case "ERR", "ERROR", "WARN":
				level = logrus.WarnLevel
			}
		}
	}
	switch {
	case containsAny(msg, serfDebug...):
		return logrus.DebugLevel, msg
	case containsAny(msg, serfInfo...):
		return logrus.InfoLevel, msg
	}
	return level, msg
}
