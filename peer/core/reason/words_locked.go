package reason

// Why a guard of a domain lets nobody in.
const (
	LockedBySecret   Code = "nobody gets into %s, which needs the output of htpasswd -nB USER in secret %s: %s"
	LockedByAuthPort Code = "%s rejects all requests: its login service %s does not listen on 0.0.0.0:%d"
	LockedByLogin    Code = "nobody gets into %s, since its login service %s is stopped or unknown (in another project, it is NAME.PROJECT)"
)
