// Package htpasswd checks passwords against a file as htpasswd -B writes it.
//
// A right password is hashed once, and then recognized. A client gets one wrong guess a second, and all clients together get half of the
// cores for hashing.
package htpasswd

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"

	"golang.org/x/crypto/bcrypt"
)

// maxCost is the highest cost of bcrypt that htpasswd writes. One such hash takes several seconds.
const maxCost = 17

var bcryptHash = regexp.MustCompile(`^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$`)

// A File has users and their hashed passwords. It is safe for concurrent use.
type File struct {
	users map[string]*user
	decoy []byte // a hash for the passwords of unknown users, so that the time does not tell who is known
	key   []byte // of the digests
	turns turns
}

type user struct {
	hash   []byte
	digest atomic.Pointer[[]byte] // of the password that has last matched hash
}

// Parse reads lines of the form USER:HASH. As in Apache, a comment may follow after another colon, and of two lines for a user the first
// counts. Its errors quote nothing of the text.
func Parse(text []byte) (*File, error) {
	f := &File{users: map[string]*user{}, key: []byte(rand.Text())}
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(strings.TrimPrefix(line, "\ufeff"))
		if line == "" || line[0] == '#' {
			continue
		}
		name, hash, err := parseLine(line)
		if err != nil {
			return nil, fmt.Errorf("line %d %w", i+1, err)
		}
		if f.users[name] == nil {
			f.users[name] = &user{hash: hash}
			f.decoy = hash
		}
	}
	if len(f.users) == 0 {
		return nil, errors.New("no users found")
	}
	return f, nil
}

func parseLine(line string) (name string, hash []byte, err error) {
	fields := strings.SplitN(line, ":", 3)
	if len(fields) < 2 || fields[0] == "" {
		return "", nil, errors.New("is not USER:HASH")
	}
	hash = []byte(fields[1])
	cost, err := bcrypt.Cost(hash)
	switch {
	case strings.HasPrefix(fields[1], "$$2"):
		return "", nil, errors.New("has $$ in place of $")
	case err != nil || !bcryptHash.Match(hash):
		return "", nil, errors.New("has no bcrypt hash")
	case cost > maxCost:
		return "", nil, fmt.Errorf("has a hash of cost %d, and the limit is %d", cost, maxCost)
	}
	return fields[0], hash, nil
}

// recognizes reports whether the password is the one that has last matched for the named user. It is fast.
func (f *File) recognizes(name, password string) bool {
	u := f.users[name]
	if u == nil {
		return false
	}
	known := u.digest.Load()
	return known != nil && hmac.Equal(*known, f.digest(password))
}

// matches reports whether the password is that of the named user. It is slow.
func (f *File) matches(name, password string) bool {
	u := f.users[name]
	if u == nil {
		_ = bcrypt.CompareHashAndPassword(f.decoy, []byte(password)) // only its time counts
		return false
	}
	if bcrypt.CompareHashAndPassword(u.hash, []byte(password)) != nil {
		return false
	}
	u.digest.Store(new(f.digest(password)))
	return true
}

func (f *File) digest(password string) []byte {
	mac := hmac.New(sha256.New, f.key)
	mac.Write([]byte(password))
	return mac.Sum(nil)
}
