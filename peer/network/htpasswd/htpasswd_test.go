package htpasswd

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// The lines are from htpasswd -nbB, for the passwords "right" and "pä:ss".
const (
	admin = "admin:$2y$05$er5KkmrfHNieeACAJ5Ivsu0QeRn3KZ9jpXsXwlUp0hYU0q9ultUly"
	guest = "guest:$2y$05$.C3QLcplmKpgspVc2jjgYOqEJbIXdp7lgjXFg/TYYWsaYsCvuD4xi"
)

func TestParseRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"# nobody\n":                              "no users found",
		admin + "\nright":                         "line 2 is not USER:HASH",
		"admin:right":                             "line 1 has no bcrypt hash",
		"admin:$apr1$salt$hash":                   "line 1 has no bcrypt hash",
		admin[:len(admin)-1]:                      "line 1 has no bcrypt hash",
		strings.ReplaceAll(admin, "$", "$$"):      "line 1 has $$ in place of $",
		strings.Replace(admin, "$05$", "$31$", 1): "line 1 has a hash of cost 31, and the limit is 17",
	} {
		if _, err := Parse([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// virtual runs a test in virtual time, with a file as an editor on Windows saves it.
func virtual(t *testing.T, test func(*testing.T, *Checker, *File)) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		f, err := Parse([]byte("\ufeff" + admin + "\r\n\r\n# visitors\r\n" + guest + ":a comment"))
		if err != nil {
			t.Fatal(err)
		}
		test(t, NewChecker(), f)
		time.Sleep(2 * penalty)
		if got := len(f.turns.queues); got != 0 {
			t.Errorf("got %d queues at the end, want none", got)
		}
	})
}

func TestCheck(t *testing.T) {
	virtual(t, func(t *testing.T, c *Checker, f *File) {
		for _, tt := range []struct {
			user, password string
			want           error
		}{
			{"admin", "", ErrWrong}, {"admin", "right", nil}, {"admin", "Right", ErrWrong}, {"guest", "right", ErrWrong},
			{"guest", "pä:ss", nil}, {"nobody", "pä:ss", ErrWrong}, {"", "", ErrWrong},
		} {
			if got := c.Check(t.Context(), f, "client", tt.user, tt.password); !errors.Is(got, tt.want) {
				t.Errorf("%s with %q: got %v, want %v", tt.user, tt.password, got, tt.want)
			}
		}
	})
}

func TestRightPasswordIsHashedOnce(t *testing.T) {
	virtual(t, func(t *testing.T, c *Checker, f *File) {
		for i := range 2 {
			if err := c.Check(t.Context(), f, "client", "admin", "right"); err != nil {
				t.Errorf("check %d: %v", i, err)
			}
			for c.hashing.TryAcquire(1) { // nothing can be hashed from now on
			}
		}
		if got := c.Check(t.Context(), f, "client", "guest", "pä:ss"); !errors.Is(got, ErrBusy) {
			t.Errorf("another password: got %v, want %v", got, ErrBusy)
		}
	})
}

func TestWrongPasswordsAreSlowed(t *testing.T) {
	virtual(t, func(t *testing.T, c *Checker, f *File) {
		began := time.Now()
		var guesses sync.WaitGroup
		for range 5 {
			guesses.Go(func() { c.Check(t.Context(), f, "guesser", "admin", "wrong") })
		}
		synctest.Wait()
		if err := c.Check(t.Context(), f, "other", "admin", "right"); err != nil || time.Since(began) != 0 {
			t.Errorf("another client: got %v after %v, want no error and no delay", err, time.Since(began))
		}
		hasty, cancel := context.WithTimeout(t.Context(), penalty/2)
		defer cancel()
		if got := c.Check(hasty, f, "guesser", "admin", "right"); !errors.Is(got, ErrBusy) {
			t.Errorf("a right guess out of turn: got %v, want %v", got, ErrBusy)
		}
		guesses.Wait()
		if got, want := time.Since(began), 4*penalty; got != want {
			t.Errorf("five guesses took %v, want %v", got, want)
		}
	})
}
