package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func TestReplacementKeepsDomains(t *testing.T) {
	token := api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}, Domains: []string{"a.test", "*.b.test"}}
	got := strings.Join(createArgs(token, time.Time{}), " ")
	if want := "ci --role deploy --project shop --domain 'a.test,*.b.test'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
