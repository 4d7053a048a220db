package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// RequestLogKey is the key of the only [RequestLog] in the table.
const RequestLogKey = "request-log"

// RequestLog is the record of the request log settings. It is never changed in place.
type RequestLog struct {
	api.RequestLogSettings

	Stamp gossip.Stamp `json:"-"`
}

// RequestLogKind declares the record with the key "request-log".
var RequestLogKind = declare(Kind[string, *RequestLog]{
	Prefix:        RequestLogKey,
	Subject:       func(string) string { return "the request log settings" },
	HasPrecedence: true,
	ParseKey:      nameIn[string],
	Decode:        decodeRequestLog,
	Restore:       func(l *RequestLog, fresh gossip.Stamp) { l.Stamp = fresh },
})

func (l *RequestLog) stamp() *gossip.Stamp { return &l.Stamp }

// Record encodes the settings for the table.
func (l *RequestLog) Record(now time.Time) (gossip.Record, error) {
	return Encode(RequestLogKey, l, l.Stamp, false, now)
}

// Settings returns the stored settings, or the defaults if the record is nil.
func (l *RequestLog) Settings() api.RequestLogSettings {
	if l == nil {
		return api.RequestLogSettings{Mode: api.RequestLogOn}
	}
	return l.RequestLogSettings
}

func decodeRequestLog(r gossip.Record) (*RequestLog, error) {
	settings, _, err := decode[RequestLog](r, nameIn[string])
	if err != nil {
		return nil, err
	}
	if err := settings.Validate(); err != nil {
		return nil, err
	}
	settings.Stamp = r.Stamp
	return settings, nil
}
