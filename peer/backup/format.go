package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/identity"
)

// A Backup is all that a node knows of its cluster at one time.
type Backup struct {
	Time    time.Time `json:"time"`
	Release string    `json:"release"` // the version of the program that made it
	// Tokens has the join token of the cluster, and then those of a rotation that is under way. Each secret is sealed with one of them.
	Tokens  []string        `json:"tokens"`
	Records []gossip.Record `json:"records"` // the whole table
	// Floor is [gossip.Meta.Floor] of the table: no removal after that time is forgotten. Backups that 0.4.0 wrote lack it.
	Floor *int64 `json:"floor,omitempty"`
}

// Cluster returns the id of the cluster.
func (b *Backup) Cluster() string { return b.keys()[0].ClusterID() }

// keys returns the secrets in b.Tokens, which [Take] and [Decode] have checked.
func (b *Backup) keys() (keys []identity.Secret) {
	for _, token := range b.Tokens {
		key, _ := identity.ParseToken(token)
		keys = append(keys, key)
	}
	return keys
}

const (
	magic    = "orch-backup "        // begins a file, and is followed by its format
	ageMagic = "age-encryption.org/" // begins an encrypted one
	format   = 1

	maxSize     = 1 << 30  // of a file, in bytes
	maxGreeting = 64 << 10 // bytes before the backup

	// maxWork is the most that a file may ask of scrypt, as the logarithm of 1 KiB of memory. The program age uses 18.
	maxWork = 20
)

// beginning matches the first line of a backup.
var beginning = regexp.MustCompile(magic + `\d+\r?\n|` + regexp.QuoteMeta(ageMagic) + `v1\r?\n`)

// work is the cost of scrypt for a new file. It takes 128 MiB, which a small machine still has beside its tasks.
var work = 17

// Errors of [Decode].
var (
	ErrNoBackup        = errors.New("not a backup created by orch")
	ErrDamaged         = errors.New("the backup is damaged or truncated")
	ErrNeedsPassphrase = errors.New("the backup is encrypted: specify its passphrase with --passphrase-file")
	ErrWrongPassphrase = errors.New("the passphrase is wrong, or the beginning of the file is damaged")
)

// Encode returns the content of a file with b. Unless the passphrase is "", it is encrypted.
func Encode(b *Backup, passphrase string) ([]byte, error) {
	body, err := json.Marshal(b)
	if err != nil {
		return nil, err
	}
	plain := fmt.Appendf(nil, "%s%d\n%s\n", magic, format, body)
	plain = append(plain, sumLine(plain)...)
	if passphrase == "" {
		return plain, nil
	}
	to, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return nil, err
	}
	to.SetWorkFactor(work)
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, to)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(plain)
	err = errors.Join(err, w.Close())
	return sealed.Bytes(), err
}

func sumLine(text []byte) string { return fmt.Sprintf("sha256 %x\n", sha256.Sum256(text)) }

// Decode reads a file that [Encode] has made, and checks that it is whole. A file that is not encrypted needs no passphrase, and
// ignores one. Decode skips text before the backup, such as the greeting of a shell that has run the command for ssh.
func Decode(r io.Reader, passphrase string) (*Backup, error) {
	in := bufio.NewReaderSize(r, maxGreeting)
	skipGreeting(in)
	head, err := in.Peek(len(ageMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(head) != ageMagic {
		return decodePlain(in)
	}
	if passphrase == "" {
		return nil, ErrNeedsPassphrase
	}
	key, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, err
	}
	key.SetMaxWorkFactor(maxWork)
	opened, err := age.Decrypt(in, key)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, ErrWrongPassphrase
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %.200s", ErrDamaged, err.Error())
	}
	return decodePlain(bufio.NewReader(opened))
}

// skipGreeting discards what comes before the first magic word in the buffer of in. An error shows again at the next read.
func skipGreeting(in *bufio.Reader) {
	head, _ := in.Peek(maxGreeting)
	if at := beginning.FindIndex(head); at != nil {
		_, _ = in.Discard(at[0])
	}
}

func decodePlain(in *bufio.Reader) (*Backup, error) {
	if head, err := in.Peek(len(magic)); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	} else if string(head) != magic {
		return nil, ErrNoBackup
	}
	text, err := io.ReadAll(io.LimitReader(in, maxSize+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if len(text) > maxSize {
		return nil, fmt.Errorf("the backup exceeds the limit of %d bytes", maxSize)
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")) // as after ssh -t, or an editor; JSON has no such bytes
	first, rest, _ := bytes.Cut(text, []byte("\n"))
	if n, err := strconv.Atoi(string(first[len(magic):])); err == nil && n > format {
		return nil, fmt.Errorf(
			"the backup has format %d, but this version of orch reads format %d: use the version that created the backup, or a newer version",
			n, format)
	}
	body, sum, whole := bytes.Cut(rest, []byte("\n"))
	if !whole || strings.TrimSpace(string(sum))+"\n" != sumLine(text[:len(text)-len(sum)]) {
		return nil, fmt.Errorf("%w: its checksum is wrong or missing", ErrDamaged)
	}
	b := &Backup{}
	if err := json.Unmarshal(body, b); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err := b.check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return b, nil
}

func (b *Backup) check() error {
	if len(b.Tokens) == 0 {
		return errors.New("the cluster key is missing")
	}
	for _, token := range b.Tokens {
		if _, err := identity.ParseToken(token); err != nil {
			return errors.New("the cluster key is invalid")
		}
	}
	for _, r := range b.Records {
		if err := r.Check(); err != nil {
			return err
		}
	}
	return nil
}
