package logcodec_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logcodec"
)

var (
	second = time.Unix(1, 0).UTC()
	sample = []api.LogLine{
		{Time: second, Stream: "stdout", Line: "a\xff"},
		{Time: second.Add(-1), Stream: "stderr", Line: "b", Partial: true},
		{Time: second, Stream: "stdout"},
	}
)

// stored is the form of sample on disks.
const stored = "\x00\x80\xa8\xd6\xb9\x07\x02a\xff" + "\x03\x01\x01b" + "\x00\x02\x00"

func decode(encoded []byte) (lines []api.LogLine, err error) {
	err = logcodec.Decode(bytes.NewReader(encoded), func(line api.LogLine) error {
		lines = append(lines, line)
		return nil
	})
	return lines, err
}

func encode(lines []api.LogLine) []byte {
	var batch logcodec.Batch
	for _, line := range lines {
		batch.Add(line)
	}
	return batch.Bytes
}

func TestFormat(t *testing.T) {
	if got := encode(sample); string(got) != stored {
		t.Errorf("encoded %q, want %q", got, stored)
	}
	if got, err := decode([]byte(stored)); !slices.Equal(got, sample) || err != nil {
		t.Errorf("decoded %v, %v; want %v", got, err, sample)
	}
	if got, err := decode([]byte(stored[:8])); len(got) > 0 || err == nil {
		t.Errorf("decoded %v, %v from half a line; want an error", got, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(stored))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		want, _ := decode(encoded)
		if got, err := decode(encode(want)); !slices.Equal(got, want) || err != nil {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	})
}
