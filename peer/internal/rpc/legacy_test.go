package rpc

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestIsUnknownByFieldOrOldSentence(t *testing.T) {
	for frame, want := range map[string]bool{
		`{"error":{"detail":"other words"},"unknown_op":true}`:      true,
		`{"error":{"detail":"node n1 does not know the question"}}`: true,
		`{"error":{"detail":"other words"}}`:                        false,
	} {
		head, _, err := decodeResponse[Empty]([]byte(frame))
		if err != nil {
			t.Fatal(err)
		}

		head.Error.Code = api.BadRequest
		err = head.failure()
		if got := IsUnknown(err); got != want || api.CodeOf(err) != api.BadRequest {
			t.Errorf("%s: got %t and the code %q, want %t and a bad request", frame, got, api.CodeOf(err), want)
		}
	}
}
