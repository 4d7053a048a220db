package api_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// TestCodeInfo has one code for each status, and each code whose exit code does not follow from its status.
func TestCodeInfo(t *testing.T) {
	for _, tt := range []struct {
		code         api.Code
		status, exit int
	}{
		{api.BadQuery, 400, 2},
		{api.Unauthorized, 401, 8},
		{api.WrongToken, 403, 8},
		{api.JobNotFound, 404, 3},
		{api.WrongMethod, 405, 1},
		{api.NotAcceptable, 406, 1},
		{api.VolumeInUse, 409, 4},
		{api.Stale, 412, 4},
		{api.TooLarge, 413, 2},
		{api.WrongMedia, 415, 1},
		{api.WrongHost, 421, 8},
		{api.HiddenValue, 422, 2},
		{api.TooMany, 429, 7},
		{api.Internal, 500, 1},
		{api.NodeUnreachable, 502, 1},
		{api.TooFewNodes, 503, 7},
		{api.NotStored, 507, 1},

		{api.LogsMissing, 404, 1},
		{api.NotFound, 404, 1},
		{api.CopyOutdated, 409, 1},
		{api.TableFull, 413, 4},
		{api.KeyReused, 422, 4},
		{api.NoSpace, 507, 4},

		{"of_a_later_release", 500, 1},
	} {
		if got := tt.code.Info(); got.Status != tt.status || got.ExitCode != tt.exit {
			t.Errorf("%s: got %+v, want the status %d and the exit code %d", tt.code, got, tt.status, tt.exit)
		}
	}
}

func TestOverridableCodes(t *testing.T) {
	got := api.OverridableCodes()
	want := []api.Code{api.BarredData, api.HiddenValue, api.OtherData, api.OtherOrigin, api.ProjectChanged, api.StepBlocked}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	// This code names a warning and an error, but accepting it must not remove a node.
	if api.WarnSecondWriter.IsRefusal() {
		t.Errorf("%s can be accepted, want it to be a plain warning", api.WarnSecondWriter)
	}
}
