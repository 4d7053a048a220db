package reload

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestStay(t *testing.T) {
	stop := func(d *identity.Dir) error {
		_, err := StopOld(d.Path)
		return err
	}
	for name, tt := range map[string]struct {
		event func(*identity.Dir) error
		want  error
		after time.Duration
	}{
		"nothing happens":     {func(*identity.Dir) error { return nil }, errDayOver, time.Minute},
		"a member is put out": {func(d *identity.Dir) error { return d.SetSecret(identity.NewSecret()) }, errOtherSecret, checkEvery},
		"the node leaves":     {(*identity.Dir).Forget, errOtherSecret, checkEvery},
		"the agent stops":     {stop, errStopped, checkEvery + 3*time.Second},
		"the agent dies":      {(*identity.Dir).Close, errAlone, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				dir, err := identity.Open(t.TempDir())
				testkit.Must(t, err)
				defer dir.Close()
				secret := identity.NewSecret()
				testkit.Must(t, errors.Join(dir.SetSecret(secret), os.Mkdir(dir.File(folder), 0o700)))
				testkit.Must(t, os.WriteFile(dir.File("reload/killed.old"), nil, 0o600))
				began := time.Now()
				staying, end := stayFor(t.Context(), time.Minute, dir, "b1", secret)
				if got, err := CountOld(dir.Path); err != nil || got != 1 {
					t.Errorf("got %d old agents, %v; want 1", got, err)
				}
				testkit.Must(t, tt.event(dir))
				<-staying.Done()
				if got, after := context.Cause(staying), time.Since(began); !errors.Is(got, tt.want) || after != tt.after {
					t.Errorf("got %q after %s, want %q after %s", got, after, tt.want, tt.after)
				}
				end()
				if got, err := CountOld(dir.Path); err != nil || got != 0 {
					t.Errorf("got %d old agents in the end, %v; want 0", got, err)
				}
			})
		})
	}
}

func TestCountOldInAnUnreadableFolder(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.WriteFile(dir+"/"+folder, nil, 0o600))
	if got, err := CountOld(dir); err == nil {
		t.Errorf("got %d old agents, want an error", got)
	}
}

func TestStopOldWaits(t *testing.T) {
	for stays, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: 4 * time.Second} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			dir := t.TempDir()
			testkit.Must(t, os.Mkdir(dir+"/"+folder, 0o700))
			f, err := createLocked(dir + "/reload/b1.old")
			testkit.Must(t, err)
			defer f.Close()
			defer time.AfterFunc(stays, func() { _ = f.Close() }).Stop()
			began := time.Now()
			wait, err := StopOld(dir)
			testkit.Must(t, err)
			wait()
			if got := time.Since(began).Round(checkEvery); got != want {
				t.Errorf("an old agent stays for %s: got a wait of %s, want %s", stays, got, want)
			}
		})
	}
}
