package docker_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/exitae337/orchestergo/runtime/docker"
)

// An engine gives the same warnings for every container, and the log has each only once.
func TestWarningsAreLogged(t *testing.T) {
	f := newFake(t)
	f.handle("POST /containers/create", http.StatusCreated, fmt.Sprintf(`{"Id":%q,"Warnings":["no swap limit","no CPU limit"]}`, fakeID))
	f.runs()
	log, logged := logtest.NewNullLogger()
	d := f.open(t, docker.Config{Log: log})
	for range 2 {
		if _, err := d.Start(t.Context(), f.spec(), nil); err != nil {
			t.Fatalf("Start: %v", err)
		}
	}
	var got []string
	for _, e := range logged.AllEntries() {
		got = append(got, fmt.Sprint(e.Level, " ", e.Data["task"], ": ", e.Message))
	}
	task := f.spec().Labels.Task().String()
	want := []string{
		fmt.Sprint(logrus.WarnLevel, " ", task, ": the docker engine warns: no swap limit"),
		fmt.Sprint(logrus.WarnLevel, " ", task, ": the docker engine warns: no CPU limit"),
	}
	if !slices.Equal(got, want) {
		t.Errorf("logged %q, want %q", got, want)
	}
}
