package lab

import (
	"os/exec"
	"slices"
	"testing"
)

func TestAgentsGetOnlyTheWeightsOfTheirLab(t *testing.T) {
	t.Setenv(WeightsVariable, "zone=9")
	for _, weights := range []string{"", "fit=2,balance=0"} {
		n := &Node{lab: &Lab{cfg: Config{Weights: weights}}}
		agent := exec.Cmd{Env: n.env()}
		if want := WeightsVariable + "=" + weights; !slices.Contains(agent.Environ(), want) {
			t.Errorf("the agent's environment lacks %s", want)
		}
	}
}
