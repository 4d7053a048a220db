package rest

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestLineThatIsCutShortIsDropped(t *testing.T) {
	for _, tt := range []struct {
		end, wantErr error
		want         []string
	}{
		{io.EOF, nil, []string{"one", "two", "thr"}},
		{context.Canceled, context.Canceled, []string{"one", "two"}},
	} {
		stream := io.MultiReader(strings.NewReader("one\ntwo\nthr"), iotest.ErrReader(tt.end))
		lines := scanLines(iotest.DataErrReader(stream))

		var got []string
		for lines.Scan() {
			got = append(got, lines.Text())
		}
		if !slices.Equal(got, tt.want) || lines.Err() != tt.wantErr {
			t.Errorf("after %v: got %q and %v, want %q and %v", tt.end, got, lines.Err(), tt.want, tt.wantErr)
		}
	}
}
