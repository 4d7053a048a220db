// Command tiny does what a test of containers wants a container to do. Its
// arguments are steps, done one after the other:
//
//	out TEXT     write a line to standard output
//	err TEXT     write a line to standard error
//	long N       write a line of N bytes to standard output
//	env NAME     write the value of a variable to standard output
//	cat FILE     write the content of a file to standard output
//	touch FILE   create a file
//	copy         copy standard input to standard output
//	size         write the height and width of the terminal to standard output, now and after each change
//	ignore       ignore SIGTERM from now on
//	obey N       end with that code on SIGTERM from now on
//	sleep        wait until it is ended
//	wait TIME    wait for that long, such as 4s
//	without FILE end with code 1 if the file is there
//	exit N       end with that code
//	eat          take memory until there is none left, or it has 1 GiB
//	hold N       take that many MiB of memory, and keep them
//	burn         keep one core busy from now on
//	boot TIME    use an eighth of a core for that long, as a slow start does
//	child STEP   do a step that has no word in a process of its own, however that ends
//	count FILE   add a line to the file, and write how many it has to standard output
//	rows FILE    write which rows the file has to standard output, and add numbered ones with their times until it is ended
//	listen PORT  answer each TCP connection with a line, until it is ended; PORT can have a host, such as db:5432
//	names HOST   answer each DNS query for an address of IPv4 with HOST, which is one, at its port 53
//	greet PORT   answer each TCP connection with the address of its client, until it is ended
//	who PORT     answer each TCP connection with the name of its task, until it is ended
//	repeat PORT  answer each TCP connection with the first line that it sends, until it is ended
//	passive PORT for each TCP connection, open port 21100 for one client, as an FTP server does
//	download ADDRESS  be a client of that a hundred times
//	echo PORT    send back all that comes by TCP or UDP, until it is ended
//	serve PORT   answer HTTP requests with the status in their path, such as /503, until it is ended
//	site PORT    serve a web application, which names its task and client; /page opens a WebSocket, /bytes/N has N bytes,
//	             /work/10ms uses that much CPU time, /download/1m takes that long, and after a request for /fail it answers 500.
//	             Below /serial, it handles one request at a time. "ignore site 80 wait 5s" finishes its requests and stops slowly
//	forward ADDRESS  pass each TCP connection to the same port of a random address of the host, until it is ended
//	lookup NAME  write the addresses that the name has to standard output
//	ping HOST    send an echo request as programs without capabilities do, and write whether it is answered
//	rawping HOST  the same with a raw socket, as busybox does
//	each ADDRESS  do get at each address of the host
//	hear PORT    write the size of each datagram that comes to standard output, until it is ended
//	tell ADDRESS send three datagrams: a short one, one as large as a packet, and the largest that there is
//	query ADDRESS  ask a DNS server there for an address, and write it to standard output
//	get ADDRESS  connect, such as to db:5432, and copy what comes to standard output
//	measure ADDRESS  do that many times, and write how long it took
//	pour PORT    write to each TCP connection without end, until it is ended
//	take ADDRESS read that for some seconds, and write how fast it came
//	load URL     send 50 requests a second until standard input ends, and write how many have failed or were slow
//	visit URL    the same with 14 requests a second, and count the answers of each task
//	pool URL     like visit, but on twelve connections that stay open
//	idle URL     open 160 WebSockets, and leave them open
//
// As "tiny gateway SOCKET ADDRESSES" it is the gateway of a network of tasks, as orch gateway is.
//
// SIGTERM ends it with code 143, as it would end a process that is not the first of
// its container. It is built with CGO_ENABLED=0, for an image with nothing else in it.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime/gateway"
)

// obeys is the exit code after a SIGTERM.
var obeys atomic.Int32

func main() {
	obeys.Store(143)
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM)
	go func() {
		<-ended
		os.Exit(int(obeys.Load()))
	}()
	do := run
	if len(os.Args) == 4 && os.Args[1] == "gateway" {
		do = serveGateway
	}
	if err := do(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "tiny:", err)
		os.Exit(2)
	}
}

// run does the steps.
func run(steps []string) error {
	for len(steps) > 0 {
		step := steps[0]
		steps = steps[1:]
		word := ""
		switch step {
		case "copy", "size", "ignore", "sleep", "eat", "burn":
		default:
			if len(steps) == 0 {
				return fmt.Errorf("%q is not a step, or its argument is missing", step)
			}
			word, steps = steps[0], steps[1:]
		}
		if err := do(step, word); err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
	}
	return nil
}

// do does a step. Those that it knows itself read and write files and streams.
func do(step, word string) error {
	switch step {
	case "out":
		fmt.Println(word)
	case "err":
		fmt.Fprintln(os.Stderr, word)
	case "env":
		fmt.Println(os.Getenv(word))
	case "cat":
		text, err := os.ReadFile(word)
		fmt.Printf("%s\n", text)
		return err
	case "touch":
		return os.WriteFile(word, nil, 0o600)
	case "copy":
		_, err := io.Copy(os.Stdout, os.Stdin)
		return err
	case "size":
		showSize()
	case "without":
		if _, err := os.Stat(word); err == nil {
			fmt.Println("refuses", word)
			os.Exit(1)
		}
	case "count":
		return count(word)
	case "rows":
		return rows(word)
	default:
		return doProcess(step, word)
	}
	return nil
}

// doProcess does a step that concerns the process itself, and passes on others.
func doProcess(step, word string) error {
	switch step {
	case "ignore":
		signal.Ignore(syscall.SIGTERM)
	case "sleep":
		select {}
	case "wait":
		pause, err := time.ParseDuration(word)
		<-time.After(max(0, pause))
		return err
	case "eat":
		eat()
	case "hold":
		return hold(word)
	case "burn":
		go burn()
	case "boot":
		return boot(word)
	case "child":
		_ = exec.Command("/proc/self/exe", word).Run() // it may be killed, which is no error here
	case "long", "exit", "obey":
		n, err := strconv.Atoi(word)
		if err != nil {
			return err
		}
		switch step {
		case "exit":
			os.Exit(n)
		case "obey":
			obeys.Store(int32(n))
		default:
			fmt.Println(strings.Repeat("x", n))
		}
	default:
		return doServer(step, word)
	}
	return nil
}

// doServer does a step that serves a port, and passes on others.
func doServer(step, word string) error {
	switch step {
	case "listen":
		return listen(word, func(net.Conn) string { return "hello" })
	case "names":
		return dns.ListenAndServe(word+":53", "udp", dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			m := new(dns.Msg).SetReply(q)
			if ask := q.Question[0]; ask.Qtype == dns.TypeA {
				m.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: ask.Name, Rrtype: dns.TypeA, Class: dns.ClassINET},
					A: net.ParseIP(word)}}
			}
			_ = w.WriteMsg(m) // without an answer the test fails
		}))
	case "greet":
		return listen(word, func(c net.Conn) string { return c.RemoteAddr().String() })
	case "passive":
		return listen(word, openPassivePort)
	case "download":
		return download(word)
	case "repeat":
		return listen(word, func(c net.Conn) string {
			line, _ := bufio.NewReader(c).ReadString('\n')
			return strings.TrimSpace(line)
		})
	case "serve":
		return http.ListenAndServe(":"+word, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, err := strconv.Atoi(r.URL.Path[1:])
			if err != nil {
				status = http.StatusNotFound
			}
			w.WriteHeader(status)
		}))
	case "site":
		return site(word)
	case "forward":
		return forward(word)
	case "who":
		return listen(word, func(net.Conn) string { return os.Getenv("ORCH_TASK") })
	case "echo":
		return echo(word)
	case "hear":
		return hear(word)
	case "pour":
		return pour(word)
	default:
		return doClient(step, word)
	}
}

// doClient does a step that calls another host, and refuses others.
func doClient(step, word string) error {
	switch step {
	case "lookup":
		all, err := net.LookupHost(word)
		fmt.Println(word, strings.Join(all, " "))
		return err
	case "ping":
		return ping(word, unix.SOCK_DGRAM)
	case "rawping":
		return ping(word, unix.SOCK_RAW)
	case "each":
		host, port, _ := strings.Cut(word, ":")
		all, err := net.LookupHost(host)
		for _, address := range all {
			err = errors.Join(err, do("get", net.JoinHostPort(address, port)))
		}
		return err
	case "tell":
		return tell(word)
	case "query":
		m, err := dns.Exchange(new(dns.Msg).SetQuestion("example.org.", dns.TypeA), word)
		if err != nil {
			return err
		}
		fmt.Println(m.Answer)
	case "get":
		conn, err := net.Dial("tcp", word)
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = io.Copy(os.Stdout, conn)
		return err
	case "measure":
		return measure(word)
	case "load":
		return sendLoad(word)
	case "visit":
		return visit(word, []*http.Transport{{DisableKeepAlives: true}})
	case "pool":
		return visit(word, newPool())
	case "idle":
		return openIdleSockets(word)
	case "take":
		return take(word)
	default:
		return fmt.Errorf("%q is not a step", step)
	}
	return nil
}

func serveGateway(args []string) error {
	addresses, err := netip.ParsePrefix(args[2])
	if err != nil {
		return err
	}
	return gateway.Serve(context.Background(), args[1], addresses)
}

// showSize writes the size of the terminal whenever it is told that it may have changed.
func showSize() {
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, syscall.SIGWINCH)
	go func() {
		for {
			if size, err := unix.IoctlGetWinsize(0, unix.TIOCGWINSZ); err == nil {
				fmt.Println("size", size.Row, size.Col)
			}
			<-changed
		}
	}()
}

// hold maps that many MiB, which the garbage collector does not know, and writes to each page of them.
func hold(mebibytes string) error {
	n, err := strconv.Atoi(mebibytes)
	if err != nil {
		return err
	}
	block, err := unix.Mmap(-1, 0, n<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	for i := 0; i < len(block); i += os.Getpagesize() {
		block[i] = 1
	}
	return err
}

func burn() {
	var turns atomic.Int64
	for {
		turns.Add(1)
	}
}

// eat allocates memory and writes to each page of it.
func eat() {
	<-time.After(500 * time.Millisecond) // an engine starts to watch the memory just after the start
	var kept [][]byte
	for {
		block := make([]byte, 1<<20)
		for i := 0; i < len(block); i += os.Getpagesize() {
			block[i] = 1
		}
		kept = append(kept, block)
		if len(kept) > 1<<10 { // a gibibyte, so there seems to be no limit
			os.Exit(0)
		}
	}
}

// count adds a line to a file, and says how many there are.
func count(file string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, "was here")
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	b, err := os.ReadFile(file)
	fmt.Println("run", strings.Count(string(b), "\n"))
	return err
}

// listen answers connections until the process ends.
func listen(port string, answer func(net.Conn) string) error {
	if !strings.Contains(port, ":") {
		port = ":" + port
	}
	l, err := net.Listen("tcp", port)
	if err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		fmt.Fprintln(conn, answer(conn))
		conn.Close()
	}
}
