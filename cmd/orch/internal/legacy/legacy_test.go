package legacy_test

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/legacy"
)

func TestVolumeSentencesCountOnlyForOldNodes(t *testing.T) {
	const sentences = "set aside: x; may have writes that the new home lacks; its files are in the directory /srv/db, mounted by a, b"
	derived := api.VolumeCopy{
		Reason: sentences, Origin: api.OriginUnknown,
		SetAside: true, LateWrites: true, Directory: "/srv/db", DirectoryJobs: []string{"a", "b"},
	}
	onlyFields := derived
	onlyFields.Reason = "other words"
	onlySentences := api.VolumeCopy{Reason: sentences, Origin: api.OriginManual}

	for name, tt := range map[string]struct{ sent, want api.VolumeCopy }{
		"old node":                {api.VolumeCopy{Reason: sentences}, derived},
		"current node, fields":    {onlyFields, onlyFields},
		"current node, sentences": {onlySentences, onlySentences},
	} {
		if got := legacy.CompleteVolume([]api.VolumeCopy{tt.sent})[0]; !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestServiceFault(t *testing.T) {
	for _, tt := range []struct {
		sent api.NamedService
		want string
	}{
		{api.NamedService{Reason: "a; b; n1 refused a connection at 12:00:00: c"}, "a; b"},
		{api.NamedService{Reason: "a; other words", Fault: "a", LastRefusal: "other words"}, "a"},
		{api.NamedService{Reason: "other words", LastRefusal: "other words"}, ""},
	} {
		if got := legacy.ServiceFault(tt.sent); got != tt.want {
			t.Errorf("%q: got %q, want %q", tt.sent.Reason, got, tt.want)
		}
	}
}
