package experiment_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Each case of a list has the steps of a file with that value alone.
func TestLists(t *testing.T) {
	for _, tt := range []struct{ steps, first, second, names string }{
		{"slow: {node: all, by: %s}", "0", "40ms", "slow=0 slow=40ms"},
		{"wait: %s", "0s", "5s", "wait=0s wait=5s"},
		{"join: %s", "0", "2", "join=0 join=2"},
		{"freeze: %s", "0", "any two", "freeze=0 freeze=any_two"},
		{"unplug: %s", "0", "n2", "dead=0 dead=n2"},
		{"run: {name: a, cpus: %s}", "0.5", "2", "cpus=0.5 cpus=2"},
		{"run: {name: a, pack: %s}", "false", "true", "pack=false pack=true"},
		{"run: {name: a, command: %s}", "[sleep, 1]", "[sleep, 2]", "command=sleep_1 command=sleep_2"},
		{"run: {replicas: %s, spec: {name: a, image: x}}", "01", "2", "a=1 a=2"},
		{"loop: {times: 3, steps: [wait: %s]}", "1s", "2s", "wait=1s wait=2s"},
		{"loop: {times: %s, steps: [heal]}", "1", "2", "times=1 times=2"},
	} {
		f, err := parseSteps(fmt.Sprintf(tt.steps, "["+tt.first+", "+tt.second+"]"))
		testkit.Must(t, err)

		var names []string
		for i, c := range f.Cases() {
			names = append(names, c.Name)
			alone, err := parseSteps(fmt.Sprintf(tt.steps, []string{tt.first, tt.second}[i]))
			testkit.Must(t, err)
			if !reflect.DeepEqual(c.Steps, alone.Steps) {
				t.Errorf("%s: got %#v, want %#v", c.Name, c.Steps, alone.Steps)
			}
		}
		if got := strings.Join(names, " "); got != tt.names {
			t.Errorf("%s: got the cases %q, want %q", tt.steps, got, tt.names)
		}
	}
}

func TestSettingsOfOneName(t *testing.T) {
	for steps, want := range map[string]string{
		"run: {name: a, cpus: [1, 2]}, run: {name: b, cpus: [1, 2]}": "a.cpus=1 b.cpus=2",
		"wait: [1s, 2s],\n  wait: [1s, 2s]":                          "line2.wait=1s line3.wait=2s",
		"kill: [1, 2], unplug: [1, 2]":                               "dead=1 dead=2", // as in stored results
	} {
		f, err := parseSteps(steps)
		testkit.Must(t, err)
		if got := f.Cases()[1].Name; got != want {
			t.Errorf("%s: got %q, want %q", steps, got, want)
		}
	}
}

func TestControlSelectsNoNode(t *testing.T) {
	f, err := parseSteps("unplug: 0, restart: all that are down")
	testkit.Must(t, err)
	for _, s := range f.Steps {
		if got, err := s.Target.Pick(experiment.View{Up: []string{"n1"}}, nil, seeded()); len(got) > 0 || err != nil {
			t.Errorf("%s: got %v and %v, want no node and no error", s, got, err)
		}
	}
}

func TestMachines(t *testing.T) {
	f, err := experiment.Parse("f", start+`  - join: 1
  - join: {nodes: 1, cpus: 1, labels: {zone: c}}
nodes:
  - {count: [1, 2], cpus: 8, labels: {zone: 1}}
  - {memory: 1GiB}
`)
	testkit.Must(t, err)

	c := f.Cases()[1]
	got := []string{fmt.Sprint(c.Name, " ", c.Nodes)}
	for _, m := range c.Machines() {
		got = append(got, fmt.Sprintf("%s %s %s", m.Name, m.Size, m.Labels["zone"]))
	}
	want := []string{"count=2 3", "n1 8 cpus, 4GiB 1", "n2 8 cpus, 4GiB 1", "n3 4 cpus, 1GiB ", "n4 8 cpus, 4GiB 1", "n5 1 cpus, 4GiB c"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWeights(t *testing.T) {
	for text, want := range map[string][]string{
		`[default, "fit=2, balance=0"]`: {"weights=default: ", "weights=fit=2,balance=0: fit=2,balance=0"},
		`"siblings=0"`:                  {": siblings=0"},
		"\n  - fit=1,zone=0":            {": fit=1,zone=0"},
	} {
		f, err := experiment.Parse("f", start+"weights: "+text)
		testkit.Must(t, err)

		var got []string
		for _, c := range f.Cases() {
			got = append(got, c.Name+": "+c.Weights)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
