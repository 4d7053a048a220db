package testkit

import (
	"bytes"
	"encoding/gob"
	"reflect"
	"testing"

	"github.com/sirupsen/logrus"
)

// NoPanics returns a log that fails the test if a server reports a panic to it. Servers recover from
// those, so a fuzz target would not notice them otherwise.
func NoPanics(t testing.TB) *logrus.Logger {
	log := Quiet()
	log.AddHook(panicHook{t})
	return log
}

type panicHook struct{ t testing.TB }

func (panicHook) Levels() []logrus.Level { return []logrus.Level{logrus.ErrorLevel} }

func (h panicHook) Fire(e *logrus.Entry) error {
	if stack, ok := e.Data["stack"]; ok {
		h.t.Errorf("%s: %v\n%s", e.Message, e.Data[logrus.ErrorKey], stack)
	}
	return nil
}

// Gob returns a gob stream with the values in two parts: the definitions of the types, and the rest. A
// fuzz target takes only the rest as its input, since nearly every change of a definition is refused.
func Gob[T any](t testing.TB, values ...T) (types, rest []byte) {
	t.Helper()
	var b bytes.Buffer
	enc := gob.NewEncoder(&b)
	Must(t, enc.Encode(new(T)))
	first := b.Len()
	Must(t, enc.Encode(new(T)))
	second := b.Len()
	for _, v := range values {
		Must(t, enc.Encode(v))
	}
	end := first - (second - first)
	return b.Bytes()[:end:end], b.Bytes()[second:]
}

// WholeGob returns the start of a gob stream, up to the first value that announces more than it has. Package gob makes room
// for all announced entries of a map before it reads one, so such a value could use up the memory of the machine.
func WholeGob(stream []byte) []byte {
	r, end := bytes.NewReader(stream), 0
	for dec := gob.NewDecoder(r); dec.DecodeValue(reflect.Value{}) == nil; { // discards the value
		end = len(stream) - r.Len()
	}
	return stream[:end]
}
