package cluster

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/backup"
	"github.com/exitae337/orchestergo/peer/identity"
)

// NewClusterCommand returns the command orch cluster.
func NewClusterCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "Back up the cluster, or create a new cluster from a backup"}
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
			return exit.Usagef("missing file name; usage: %s FILE", cmd.CommandPath())
		case len(args) > 1:
			return exit.Usagef("unexpected argument %.80q: expected one file", args[1])
		case f.passphraseFile == "" && cmd.Flags().Changed("passphrase-file"): // as from a variable that is not set
			return exit.Usagef("--passphrase-file requires a file name")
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
		err = errors.New("the file is empty")
	}
	if err != nil { // without the name, which may be the passphrase itself
		return "", fmt.Errorf("cannot read --passphrase-file: %w", err)
	}
	return saved, nil
}

func newBackupCommand(env *console.Env) *cobra.Command {
	var f backupFlags
	var force bool
	cmd := f.register(env, &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the jobs, secrets and key of the cluster in one file",
		Long: `Save the cluster's jobs, secrets and key to a file that only you can read. Use - for standard
output. Run the command as root on any node, or remotely with ORCH_API=ssh://HOST.

A node refuses if it may have missed changes, because it sees no majority, has not synced lately,
or its agent is stopped while the cluster has other nodes. On the last surviving node, use --force
with a new FILE.

The command verifies the backup and lists what it does not include: volumes, host directories,
and images that are not in a registry. An existing FILE is replaced only after verification, and
only if it is a backup of the same cluster with no changes that the node has missed.

The addresses in ORCH_API or the context are tried in order. An address without ssh:// works
only when you run the command on a node of that cluster. The --data-dir flag overrides both
ORCH_API and the context.

Anyone with an unencrypted backup can read all secrets and join the cluster.`,
		Example: `  orch cluster backup /root/cluster.orch
  ORCH_API=ssh://root@first orch cluster backup --passphrase-file passphrase \
    cluster.orch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" && env.IsTerminal(env.Stdout) {
				return exit.Usagef("refusing to write a backup to a terminal, because it contains the cluster key; specify a file")
			}
			passphrase, err := f.passphrase(env)
			if err != nil {
				return err
			}
			env.AcceptOldServers()
			b, err := takeBackup(env, cmd, f.dataDir, force)
			if err == nil {
				b, err = saveBackup(env, args[0], b, passphrase, force)
			}
			if errors.As(err, new(*backup.NewerError)) {
				err = api.Errorf(api.Stale, "%v", err).
					WithHint("back up from another node, choose another file name, or overwrite the file with --force")
			}
			if err != nil {
				return fmt.Errorf("cannot back up the cluster: %w", err)
			}
			_, report, err := backup.Rebuild(b, backup.Founder{Seal: identity.NewSecret().Seal, Now: env.Now()})
			if err != nil {
				return fmt.Errorf("the backup was saved, but this version of orch cannot restore it: %w", err)
			}
			printBackup(env.Report(), b.Cluster(), report, passphrase != "")
			return nil
		},
	}, "encrypt the backup")
	cmd.Flags().BoolVar(&force, "force", false, "back up even if the node may have missed changes, and replace a newer FILE")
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
		Short: "Create a new cluster from a backup",
		Long: `Create a new cluster from a backup, in an empty data directory. Use - for standard input. Start
the agent afterwards.

The new cluster has a new secret and none of the old nodes, so it never connects to the original
cluster, which can keep running. All jobs are stopped and notifications are off. API tokens must
be created again.

A task with data waits until you run one of these commands:

  orch volume create NAME --node NODE    # use the existing volume on NODE
  orch move TASK NODE --without-data     # start without the data

A host from the original cluster can join only after its old containers have stopped.`,
		Example: `  orch cluster restore cluster.orch && systemctl enable --now orch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := meantCluster(env, cmd)
			if err != nil {
				return err
			}
			if named := t.Addresses; len(named) > 0 && !slices.ContainsFunc(named, isOnThisMachine) {
				return &exit.UsageError{Text: "a restore runs only on the local host; cannot restore on " + output.Clean(named[0]),
					Hint: "use --data-dir instead of the address, or run: ssh HOST orch cluster restore - < FILE"}
			}
			if args[0] == "-" && f.passphraseFile == "-" {
				return exit.Usagef("cannot read both the backup and the passphrase from standard input")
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
			start := []string{"To start the agent (without systemd, use orch start): systemctl enable --now orch"}
			if f.dataDir != cli.DefaultDataDir(env) { // the usual ports may be those of the live cluster
				start = []string{
					"To start the agent: orch start --data-dir " + f.dataDir + " --name rehearsal --ports 7170 --api 127.0.0.1:7170",
					"To send commands to the restored cluster and not the original, in another shell: export ORCH_API=127.0.0.1:7170",
				}
			}
			printRestore(env.Stdout, cluster, b, report, start)
			printLeftOut(env.Report(), "was not restored and remains in the backup", report)
			return nil
		},
	}), "decrypt the backup")
}
