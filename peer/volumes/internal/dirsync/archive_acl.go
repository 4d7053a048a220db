package dirsync

import (
	"archive/tar"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"os/user"
	"slices"
	"strconv"
	"strings"
)

// Linux keeps a POSIX ACL in an extended attribute, and tar keeps it as text in a PAX record, such as "user::rw-,user:33:r--,...".

const (
	accessACL  = "system.posix_acl_access"
	defaultACL = "system.posix_acl_default"
)

// aclRecords has the key of the PAX record for each extended attribute that is an ACL.
var aclRecords = map[string]string{accessACL: "SCHILY.acl.access", defaultACL: "SCHILY.acl.default"}

// An aclEntry is the kernel's struct posix_acl_xattr_entry. The attribute has aclHeader, and then the entries in the order of their tags.
type aclEntry struct {
	Tag, Permissions uint16
	ID               uint32
}

const (
	aclHeader = "\x02\x00\x00\x00" // the version of the format
	aclNoID   = math.MaxUint32

	aclNamedUser  = 0x02
	aclNamedGroup = 0x08
)

// aclKinds has the word for each tag.
var aclKinds = map[uint16]string{0x01: "user", aclNamedUser: "user", 0x04: "group", aclNamedGroup: "group", 0x10: "mask", 0x20: "other"}

// aclPermissions has the text for each set of permission bits.
var aclPermissions = []string{"---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx"}

func isNamedTag(tag uint16) bool { return tag == aclNamedUser || tag == aclNamedGroup }

// formatACL converts the attribute of an ACL to text, with numeric IDs.
func formatACL(attribute []byte) (string, error) {
	body := attribute[min(len(aclHeader), len(attribute)):]
	entries := make([]aclEntry, len(body)/binary.Size(aclEntry{}))
	if _, err := binary.Decode(body, binary.LittleEndian, entries); err != nil {
		return "", err
	}

	var texts []string
	for _, entry := range entries {
		id := ""
		if isNamedTag(entry.Tag) {
			id = fmt.Sprint(entry.ID)
		}
		texts = append(texts, aclKinds[entry.Tag]+":"+id+":"+aclPermissions[entry.Permissions&7])
	}
	return strings.Join(texts, ","), nil
}

// accounts has the IDs of the users and groups that an archive has named so far.
type accounts map[account]string

type account struct{ kind, name string }

// learn notes the owner of an entry.
func (a accounts) learn(header *tar.Header) {
	a[account{"user", header.Uname}] = strconv.Itoa(header.Uid)
	a[account{"group", header.Gname}] = strconv.Itoa(header.Gid)
}

// idOf returns the ID for a number or name in an ACL. GNU tar writes only the name, and looks it up on the host that unpacks the archive.
// The owners in the archive come first here, since they have the IDs of the host that made it.
func (a accounts) idOf(who account) (uint32, error) {
	if id, err := strconv.ParseUint(cmp.Or(a[who], who.name), 10, 32); err == nil {
		return uint32(id), nil
	}

	if who.kind == "user" {
		if found, err := user.Lookup(who.name); err == nil {
			a[who] = found.Uid
		}
	} else if found, err := user.LookupGroup(who.name); err == nil {
		a[who] = found.Gid
	}

	id, err := strconv.ParseUint(a[who], 10, 32)
	if err != nil {
		return 0, badArchive("its ACL names the unknown %s %.80q; to store IDs, create the archive with tar --xattrs", who.kind, who.name)
	}
	return uint32(id), nil
}

// addACLs adds the ACLs that a header has only as text to its extended attributes.
func (a accounts) addACLs(xattrs map[string][]byte, header *tar.Header) error {
	for name, key := range aclRecords {
		if xattrs[name] != nil {
			continue
		}

		var entries []aclEntry
		for _, text := range strings.FieldsFunc(header.PAXRecords[key], func(r rune) bool { return r == ',' || r == '\n' }) {
			entry, err := a.parseACLEntry(text)
			if err != nil {
				return err
			}
			entries = append(entries, entry)
		}

		// Three entries only repeat the mode.
		if len(entries) == 0 || name == accessACL && len(entries) == 3 {
			continue
		}
		slices.SortFunc(entries, func(a, b aclEntry) int { return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.ID, b.ID)) })
		attribute, err := binary.Append([]byte(aclHeader), binary.LittleEndian, entries)
		if err != nil {
			return err
		}
		xattrs[name] = attribute
	}
	return nil
}

// parseACLEntry parses KIND:NAME:PERMISSIONS, to which bsdtar adds :ID, and some versions of GNU tar a comment.
func (a accounts) parseACLEntry(text string) (entry aclEntry, err error) {
	text, _, _ = strings.Cut(text, "#")
	fields := append(strings.Split(strings.TrimSpace(text), ":"), "", "", "")
	kind, name, permissions := fields[0], cmp.Or(fields[3], fields[1]), slices.Index(aclPermissions, fields[2])

	for tag, word := range aclKinds {
		if word == kind && isNamedTag(tag) == (name != "") {
			entry = aclEntry{Tag: tag, Permissions: uint16(permissions), ID: aclNoID}
		}
	}
	if entry.Tag == 0 || permissions < 0 {
		return entry, badArchive("its ACL has the invalid entry %.80q", text)
	}

	if name != "" {
		entry.ID, err = a.idOf(account{kind, name})
	}
	return entry, err
}
