package p2p

import (
	"context"
	"log/slog"

	"github.com/sirupsen/logrus"
)

// SlogHandler returns a handler that writes libp2p's log to log. Install it once, before the first
// libp2p host is created, with
//
//	gologshim.SetDefaultHandler(p2p.SlogHandler(log))
//
// (package github.com/libp2p/go-libp2p/gologshim), because each logger of libp2p takes the default
// handler with its first line and keeps it. libp2p reports every failed dial and handshake. So its
// errors become warnings, its warnings debug messages, and everything else trace messages.
func SlogHandler(log logrus.FieldLogger) slog.Handler { return slogHandler{log: log} }

type slogHandler struct {
	log   logrus.FieldLogger
	group string
}

func slogLevel(l slog.Level) logrus.Level {
	switch {
	case l >= slog.LevelError:
		return logrus.WarnLevel
	case l >= slog.LevelWarn:
		return logrus.DebugLevel
	default:
		return logrus.TraceLevel
	}
}

func (h slogHandler) Enabled(_ context.Context, l slog.Level) bool {
	return h.log.WithFields(nil).Logger.IsLevelEnabled(slogLevel(l))
}

func (h slogHandler) Handle(_ context.Context, r slog.Record) error {
	fields := logrus.Fields{}
	r.Attrs(func(a slog.Attr) bool {
		fields[h.group+a.Key] = a.Value.Resolve().Any()
		return true
	})
	h.log.WithFields(fields).Log(slogLevel(r.Level), r.Message)
	return nil
}

func (h slogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	fields := logrus.Fields{}
	for _, a := range attrs {
		fields[h.group+a.Key] = a.Value.Resolve().Any()
	}
	return slogHandler{log: h.log.WithFields(fields), group: h.group}
}

func (h slogHandler) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	return slogHandler{log: h.log, group: h.group + name + "."}
}
