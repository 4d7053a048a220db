package api_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestValidateSignal(t *testing.T) {
	for _, test := range []struct {
		exec      api.Exec
		wantValid bool
	}{
		{api.Exec{Signal: "HUP"}, true},
		{api.Exec{Signal: "sigusr1"}, true},
		{api.Exec{Signal: "10"}, true},
		{api.Exec{Signal: "-1"}, false},
		{api.Exec{Signal: "HUP 1"}, false},
		{api.Exec{Signal: "HUP", Command: []string{"ls"}}, false},
		{api.Exec{Signal: "HUP", Archive: &api.Archive{Action: api.ArchiveGet, Path: "/"}}, false},
	} {
		if err := test.exec.Validate(); (err == nil) != test.wantValid {
			t.Errorf("%+v: got %v, want valid = %t", test.exec, err, test.wantValid)
		}
	}
}
