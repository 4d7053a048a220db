package sharing

// This file recognizes the well-known database servers, and finds their data files. Their own lock files do not always keep
// out a second server, because process IDs mean nothing across containers.

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/exitae337/orchestergo/api"
)

// A server describes the common images of one database server.
type server struct {
	images    []string // the last parts of their repositories
	variables []string // required by the official image, so they reveal an image that is built on it
	programs  []string

	dirOptions  []string // the arguments that set the data directory
	dirVariable string
	dirs        []string // the patterns of the paths at which the images expect a volume, innermost first
}

var servers = []server{
	{
		images:      []string{"postgres", "postgresql", "postgis", "pgvector", "pgvecto-rs", "timescaledb", "pgautoupgrade"},
		variables:   []string{"POSTGRES_PASSWORD", "POSTGRES_PASSWORD_FILE", "POSTGRES_HOST_AUTH_METHOD"},
		programs:    []string{"postgres", "postmaster", "pg_ctl"},
		dirOptions:  []string{"data_directory", "-D", "--pgdata", "PGDATA"},
		dirVariable: "PGDATA",
		dirs: []string{
			"/var/lib/postgresql/data", "/var/lib/postgresql/*/docker", postgresHome,
			"/bitnami/postgresql/data", "/bitnami/postgresql",
		},
	},
	{
		images: []string{"mysql", "mysql-server", "mariadb", "percona", "percona-server"},
		variables: []string{
			"MYSQL_ROOT_PASSWORD", "MYSQL_ROOT_PASSWORD_FILE", "MYSQL_RANDOM_ROOT_PASSWORD",
			"MARIADB_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD_FILE", "MARIADB_RANDOM_ROOT_PASSWORD",
		},
		programs:   []string{"mysqld", "mysqld_safe", "mariadbd", "mariadbd-safe"},
		dirOptions: []string{"--datadir"},
		dirs:       []string{"/var/lib/mysql", "/bitnami/mysql/data", "/bitnami/mysql", "/bitnami/mariadb/data", "/bitnami/mariadb"},
	},
	{
		images:     []string{"mongo", "mongodb", "mongodb-community-server", "mongodb-enterprise-server", "percona-server-mongodb"},
		variables:  []string{"MONGO_INITDB_ROOT_USERNAME", "MONGO_INITDB_ROOT_USERNAME_FILE"},
		programs:   []string{"mongod"},
		dirOptions: []string{"--dbpath"},
		dirs:       []string{"/data/db", "/bitnami/mongodb"},
	},
}

// DataFiles says where a database server keeps its data.
type DataFiles struct {
	Mount api.Volume
	Dir   string // relative to the mount; "" for its top
}

// DatabaseOf returns the data files of a job that runs a well-known database server. It returns false for any other job,
// and if the files are not in a named volume or host directory with persistent data.
func DatabaseOf(spec api.Job) (DataFiles, bool) {
	if len(spec.Volumes) == 0 {
		return DataFiles{}, false
	}

	files, found := serverFiles(spec)
	return files, found && IsWritten(spec, files.Mount)
}

// DatabasePath returns the container path of the mount in which a well-known database server keeps its files, or "". Besides the
// job's own mounts, it considers a task's anonymous volumes at the given paths.
func DatabasePath(spec api.Job, anonymous []string) string {
	var mounts []api.Volume
	for _, target := range anonymous {
		mounts = append(mounts, api.AnonymousVolume(spec.Name, target))
	}
	spec.Volumes = append(mounts, spec.Volumes...)

	files, _ := serverFiles(spec)
	return files.Mount.Target
}

// IsDatabase reports whether the job runs a well-known database server, wherever that keeps its files.
func IsDatabase(spec api.Job) bool {
	var usual []string
	for _, s := range servers {
		if slices.Contains(s.images, imageName(spec.Image)) {
			usual = s.dirs
		}
	}
	return DatabasePath(spec, usual) != ""
}

// serverFiles returns the data files of whichever well-known server the job runs.
func serverFiles(spec api.Job) (DataFiles, bool) {
	for _, s := range servers {
		if files, found := s.filesOf(spec); found {
			return files, true
		}
	}
	return DataFiles{}, false
}

// commonDatabase returns the value of [Overlap.Database].
func commonDatabase(a, b api.Job) string {
	first, found := DatabaseOf(a)
	if !found {
		return ""
	}
	second, found := DatabaseOf(b)
	if !found {
		return ""
	}

	sameDir := first.Mount.Source == second.Mount.Source && first.Dir == second.Dir
	sameHostDir := path.Join(rootOf(first.Mount), first.Dir) == path.Join(rootOf(second.Mount), second.Dir)
	if !sameDir && !sameHostDir {
		return ""
	}
	return min(first.Mount.Source, second.Mount.Source)
}

// filesOf returns the data files of a job that runs this server.
func (s server) filesOf(spec api.Job) (DataFiles, bool) {
	isKnownImage := slices.Contains(s.images, imageName(spec.Image))
	if !isKnownImage && !slices.ContainsFunc(s.variables, func(name string) bool { return spec.Env[name] != "" }) {
		return DataFiles{}, false
	}

	// The images start the server by default, and pass options on to it.
	commands := commandsOf(spec)
	isDefault := len(commands) == 0 || strings.HasPrefix(commands[0][0], "-") && !onlyPrints(commands[0])
	startsServer := func(words []string) bool { return s.isStartedBy(words, spec.Type) }
	if !isDefault && !slices.ContainsFunc(commands, startsServer) {
		return DataFiles{}, false
	}

	// An application may share its variables with its database, so an unknown image also needs a mount at the usual path.
	usual, hasUsual := s.usualMount(spec)
	if !isKnownImage && !hasUsual {
		return DataFiles{}, false
	}

	dir := s.chosenDir(spec, slices.Concat(commands...))
	if dir == "" {
		return DataFiles{Mount: usual}, hasUsual
	}
	return filesAt(spec, dir)
}

// imageName returns the last part of an image's repository, so that mirrors count too.
func imageName(image string) string {
	repository, _, _ := strings.Cut(image, "@")
	name, _, _ := strings.Cut(path.Base(repository), ":")
	return name
}

// commandsOf splits a job's entrypoint and command into the commands of a shell script, and those into words. It also splits
// words at "=".
func commandsOf(spec api.Job) (commands [][]string) {
	line := strings.Join(slices.Concat(spec.Entrypoint, spec.Command), " ")
	endsCommand := func(r rune) bool { return strings.ContainsRune(";&|\n", r) }
	endsWord := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"'=`, r) }

	for _, command := range strings.FieldsFunc(strings.ReplaceAll(line, "\\\n", " "), endsCommand) {
		if words := strings.FieldsFunc(command, endsWord); len(words) > 0 {
			commands = append(commands, words)
		}
	}
	return commands
}

var (
	// beforeName has the words that precede the name of a user, host or database, which is often that of the server program.
	beforeName = []string{
		"-U", "-u", "-h", "-d", "--username", "--user", "--host", "--dbname", "--reuid", "--regid", "gosu", "su-exec", "su",
	}

	// nameVariable matches the variables that have such a name as their value, as in PGHOST=postgres.
	nameVariable = regexp.MustCompile(`^[A-Z_]*(HOST|USER|NAME|DB|DATABASE|PASSWORD|PWD)$`)

	// otherProgram matches the clients and tools of the servers, and other programs whose arguments may name a server.
	otherProgram = regexp.MustCompile(`^(pg_\w+|psql|pgbench|pgbouncer|(create|drop|vacuum)db|(mysql|maria|mongo)[\w-]*|` +
		`chown|echo|cd|ls|cp|mv|rm|mkdir|find|tar|rsync|restic|nc|ping|getent)$|(backup|dump|restore|cron|vacuum).*\.sh$`)
)

// isStartedBy reports whether a command of a job of that type may start the server, as opposed to a client or a backup.
func (s server) isStartedBy(words []string, jobType api.JobType) bool {
	for i, word := range words {
		if i > 0 && (slices.Contains(beforeName, words[i-1]) || nameVariable.MatchString(words[i-1])) {
			continue
		}

		name := path.Base(word)
		if slices.Contains(s.programs, name) {
			return !onlyPrints(words[i:]) && (name != "pg_ctl" || slices.ContainsFunc(words[i:], isStartAction))
		}

		// The path of a directory, such as /var/lib/mysql, names no program.
		isProgram := name == word || strings.HasSuffix(path.Dir(word), "bin") || strings.HasSuffix(name, ".sh")
		if isProgram && otherProgram.MatchString(name) {
			return false
		}

		// A service's script that is given no other program usually prepares the start of the server.
		if strings.HasSuffix(name, ".sh") && (i == len(words)-1 || strings.HasPrefix(words[i+1], "-")) {
			return jobType != api.BatchJob
		}
	}
	return false
}

func isStartAction(word string) bool { return word == "start" || word == "restart" }

// onlyPrints reports whether the arguments make a server print a text and exit.
func onlyPrints(words []string) bool {
	return slices.Contains(words, "--version") || slices.Contains(words, "--help")
}

// Up to Postgres 17, the VOLUME of the images is one level below postgresHome.
const postgresHome = "/var/lib/postgresql"

var beforePostgres18 = regexp.MustCompile(`(postgres:|postgis:|\bpg)(9|1[0-7])\b`)

// usualMount returns the job's mount at a path where the images keep their data by default. A mount further up does not
// count, because each task then gets an anonymous volume for the image's VOLUME.
func (s server) usualMount(spec api.Job) (api.Volume, bool) {
	for _, pattern := range s.dirs {
		if pattern == postgresHome && beforePostgres18.MatchString(spec.Image) {
			continue
		}
		for _, mount := range spec.Volumes {
			if matches, _ := path.Match(pattern, path.Clean(mount.Target)); matches { // the patterns are valid
				return mount, true
			}
		}
	}
	return api.Volume{}, false
}

// chosenDir returns the data directory that the job's command or variables set, or "".
func (s server) chosenDir(spec api.Job, words []string) string {
	for _, option := range s.dirOptions {
		i := slices.Index(words, option)
		if i < 0 || i+1 == len(words) {
			continue
		}

		dir := words[i+1]
		isDefault := strings.Trim(dir, "${}") == s.dirVariable
		if !isDefault && (path.IsAbs(dir) || strings.HasPrefix(dir, "$")) {
			return dir
		}
	}
	return spec.Env[s.dirVariable]
}

// filesAt returns the innermost mount that contains a directory of the container.
func filesAt(spec api.Job, dir string) (files DataFiles, found bool) {
	if strings.Contains(dir, "$") {
		return DataFiles{}, false // a shell may choose another directory for each task, as with $HOSTNAME
	}

	dir = path.Clean(dir)
	for _, mount := range spec.Volumes {
		target := path.Clean(mount.Target)
		if isWithin(dir, target) && len(mount.Target) > len(files.Mount.Target) {
			files = DataFiles{Mount: mount, Dir: strings.TrimPrefix(dir[len(target):], "/")}
			found = true
		}
	}
	return files, found
}
