package clustercmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/text"
	"github.com/exitae337/orchestergo/peer/backup"
	"github.com/exitae337/orchestergo/peer/identity"
)

// NewClusterCommand returns the command orch cluster.
func NewClusterCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "Back up the cluster, or make a new one from a backup"}
	return cli.Parent(cmd, newBackupCommand(env), newRestoreCommand(env))
}

// backupFlags are the flags of orch cluster backup and restore. Both work on the data directory and not through the API, which never
// passes the cluster's secret.
type backupFlags struct{ dataDir, passphraseFile string }

func (f *backupFlags) register(env *console.Env, cmd *cobra.Command, passphrase string) *cobra.Command {
	cmd.Flags().StringVar(&f.dataDir, "data-dir", cmp.Or(env.Getenv(cli.FlagVariable("data-dir")), cli.DefaultDataDir(env)),
		"the node's data directory")
	cmd.Flags().StringVar(&f.passphraseFile, "passphrase-file", "", passphrase+" with the passphrase in `FILE`; - is standard input")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == 0 || args[0] == "":
			return exit.Usagef("a file is missing: %s FILE", cmd.CommandPath())
		case len(args) > 1:
			return exit.Usagef("%.80q is one word too many: a backup is one file", args[1])
		case f.passphraseFile == "" && cmd.Flags().Changed("passphrase-file"): // as from a variable that is not set
			return exit.Usagef("--passphrase-file names no file")
		}
		return nil
	}
	return cmd
}

// passphrase returns the passphrase without the white space around it, or "" if none was given.
func (f *backupFlags) passphrase(env *console.Env) (saved string, err error) {
	switch f.passphraseFile {
	case "":
		return "", nil
	case "-":
		saved, err = text.Read(env.Stdin)
	default:
		saved, err = text.ReadFile(f.passphraseFile)
	}
	saved = strings.TrimSpace(saved)
	if err == nil && saved == "" {
		err = errors.New("it is empty")
	}
	if err != nil { // without the name, which may be the passphrase itself
		return "", fmt.Errorf("read the file of --passphrase-file: %w", err)
	}
	return saved, nil
}

func newBackupCommand(env *console.Env) *cobra.Command {
	var f backupFlags
	var force bool
	cmd := f.register(env, &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the jobs, secrets and key of the cluster in one file",
		Long: `Save the jobs, the secrets and the key of the cluster in one file that only you can read.

Run it as root on any node, whether its agent runs or not, or anywhere with ORCH_API=ssh://HOST.
It reads the file back, and names what is not in it: volumes, directories, and images without
a registry. An earlier FILE is replaced only then, and only if it is a backup of this cluster
without changes that the node has missed. - is standard output.

The addresses in ORCH_API, or those of a context, are tried in turn. One without ssh:// works
only on a node of that cluster. --data-dir overrides both.

Whoever has the file can read all secrets and join the cluster, unless it is encrypted.`,
		Example: `  orch cluster backup /root/cluster.orch
  ORCH_API=ssh://root@first orch cluster backup --passphrase-file passphrase cluster.orch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" && env.IsTerminal(env.Stdout) {
				return exit.Usagef("a backup has the key of the cluster, and is not shown on a terminal: name a file")
			}
			passphrase, err := f.passphrase(env)
			if err != nil {
				return err
			}
			b, err := takeBackup(env, cmd, f.dataDir)
			if err == nil {
				b, err = saveBackup(env, args[0], b, passphrase, force)
			}
			if errors.As(err, new(*backup.NewerError)) {
				err = api.Errorf(api.Stale, "%v", err).
					WithHint("make the backup through another node, or choose another name; --force replaces the file")
			}
			if err != nil {
				return fmt.Errorf("cannot back up the cluster: %w", err)
			}
			_, report, err := backup.Rebuild(b, backup.Founder{Seal: identity.NewSecret().Seal, Now: env.Now()})
			if err != nil {
				return fmt.Errorf("the backup is saved, but this release could not restore it: %w", err)
			}
			printBackup(env.Report(), b.Cluster(), report, passphrase != "")
			return nil
		},
	}, "encrypt the backup")
	cmd.Flags().BoolVar(&force, "force", false, "replace FILE even if it has changes that the node has missed")
	return cmd
}

// saveBackup writes b to the file at path, or to standard output for "-", and returns what it has read back.
func saveBackup(env *console.Env, path string, b *backup.Backup, passphrase string, force bool) (*backup.Backup, error) {
	if path != "-" {
		return backup.Save(path, b, passphrase, force)
	}
	content, err := backup.Encode(b, passphrase)
	if err == nil {
		b, err = backup.Decode(bytes.NewReader(content), passphrase)
	}
	if err == nil {
		_, err = env.Stdout.Write(content)
	}
	return b, err
}

func newRestoreCommand(env *console.Env) *cobra.Command {
	var f backupFlags
	return f.register(env, cli.ForThisMachine(&cobra.Command{
		Use:   "restore FILE",
		Short: "Make a new cluster from a backup",
		Long: `Make a new cluster from a backup, in an empty data directory. Start the agent afterwards.

The cluster has a new secret and none of the old members, so it never meets the cluster of the
backup, which may go on. All jobs are stopped, and notifications are off. API tokens have to be
made again. A task with data waits for orch volume create NAME --node NODE, which takes the
volume that lies there, or for orch move TASK NODE --without-data. - is standard input.

An old machine joins only after its old containers have stopped.`,
		Example: `  orch cluster restore cluster.orch && systemctl enable --now orch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := meantCluster(env, cmd)
			if err != nil {
				return err
			}
			if named := t.Addresses; len(named) > 0 && !slices.ContainsFunc(named, isOnThisMachine) {
				return &exit.UsageError{Text: "a restore works on the machine that runs the command, and not on " + output.Clean(named[0]),
					Hint: "run it there, as in ssh HOST orch cluster restore - < FILE; or give --data-dir in place of the address"}
			}
			if args[0] == "-" && f.passphraseFile == "-" {
				return exit.Usagef("only one of the backup and its passphrase can come on standard input")
			}
			passphrase, err := f.passphrase(env)
			if err != nil {
				return err
			}
			var b *backup.Backup
			if args[0] == "-" {
				b, err = backup.Decode(env.Stdin, passphrase)
			} else {
				b, err = backup.Load(args[0], passphrase)
			}
			if err != nil {
				return fmt.Errorf("cannot restore %s: %w", args[0], err)
			}
			cluster, report, err := backup.Restore(f.dataDir, b, env.Now())
			if err != nil {
				return fmt.Errorf("cannot restore %s: %w", args[0], err)
			}
			start := []string{"systemctl enable --now orch (or orch start) starts the agent"}
			if f.dataDir != cli.DefaultDataDir(env) { // the usual ports may be those of the live cluster
				start = []string{
					"orch start --data-dir " + f.dataDir + " --name rehearsal --ports 7170 --api 127.0.0.1:7170 starts the agent",
					"export ORCH_API=127.0.0.1:7170 in another shell, so that commands reach this cluster and no other",
				}
			}
			printRestore(env.Stdout, cluster, b, report, start)
			printLeftOut(env.Report(), "is not restored, and stays in the file", report)
			return nil
		},
	}), "decrypt the backup")
}
