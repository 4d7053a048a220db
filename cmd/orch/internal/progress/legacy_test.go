package progress

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/legacy"
)

// The sentences are those of earlier releases, which send no codes for them.
func TestCodesOfOldSentences(t *testing.T) {
	for sentence, want := range map[string]api.ReasonCode{
		"not restarted: no such image":                "not_restarted",
		"not replaced yet: n2 pulls the image":        "not_yet_replaced",
		"copies its data to n2: 40% of 1GiB":          "copies_data",
		"waits for the network of vpn.0":              "awaits_network",
		"it ran for longer than its time limit of 2s": "time_limit",
		"exited with code 1":                          "",
	} {
		for _, task := range []api.Task{{Reason: sentence}, {Reason: "other words", ReasonCode: want}} {
			if got := legacy.ReasonCode(task); got != want {
				t.Errorf("%q has the code %q, want %q", task.Reason, got, want)
			}
		}
	}
	for _, tt := range []struct {
		task api.Task
		want bool
	}{
		{api.Task{}, false},
		{api.Task{Reason: "still runs as far as is known: node n1 is away"}, true},
		{api.Task{Unknown: "node n1 is starting"}, true},
		{api.Task{Unknown: "Docker on n1 does not answer"}, false},
		{api.Task{Unknown: "n1 is away", UnknownCode: "node_silent"}, true},
		{api.Task{Unknown: "node n1 has no engine", UnknownCode: "engine_silent"}, false},
	} {
		if got := onUnreachableNode(legacy.WithUnknown(tt.task)); got != tt.want {
			t.Errorf("with the reason %q and unknown %q, onUnreachableNode is %t", tt.task.Reason, tt.task.Unknown, got)
		}
	}
}
