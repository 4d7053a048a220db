// Package rig has what the tests of real nodes share: labs, machines with their own engines, commands, and waits. Each such package
// calls [Main] from its TestMain, and lies beside this one, because paths to the checkout are relative.
package rig
