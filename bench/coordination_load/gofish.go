// The client of go-fish: RESP2 on one connection. All clients use the same tree.

package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"strconv"
	"sync"
)

const tree = "tree"

type gofish struct {
	in  *bufio.Reader
	out *bufio.Writer
}

func dialGofish(address string) client {
	connection := must(net.Dial("tcp", address))
	return gofish{bufio.NewReader(connection), bufio.NewWriter(connection)}
}

// send queues a request until the next read.
func (g gofish) send(words ...any) {
	fmt.Fprintf(g.out, "*%d\r\n", len(words))
	for _, word := range words {
		text := fmt.Sprint(word)
		fmt.Fprintf(g.out, "$%d\r\n%s\r\n", len(text), text)
	}
}

// read returns an int64, a string or a []any. No workload expects a null or an error.
func (g gofish) read() any {
	check(g.out.Flush())
	line := must(g.in.ReadSlice('\n'))
	number, err := strconv.Atoi(string(line[1 : len(line)-2]))
	if err != nil || number < 0 {
		log.Fatalf("go-fish answers %q", line)
	}
	switch line[0] {
	case '$':
		text := string(must(g.in.Peek(number)))
		must(g.in.Discard(number + 2))
		return text
	case '*':
		items := make([]any, number)
		for i := range items {
			items[i] = g.read()
		}
		return items
	}
	return int64(number)
}

func (g gofish) call(words ...any) any {
	g.send(words...)
	return g.read()
}

func (g gofish) put(path string) int64 {
	return g.call("REV.SET", tree, path, value).(int64)
}

func (g gofish) watch(prefix string, changed func(int64)) {
	reply := g.call("REV.GET", tree, prefix).([]any)
	go func() {
		for {
			reply = g.call("REV.WATCH", tree, prefix, "AFTER", reply[0], "BLOCK", 0).([]any)
			for _, entry := range reply[1].([]any) {
				changed(entry.([]any)[2].(int64))
			}
		}
	}()
}

func (g gofish) grant(count int) []int64 {
	leases := make([]int64, count)
	for range leases {
		g.send("REV.LEASE", tree, "GRANT", leaseSeconds*1000)
	}
	for i := range leases {
		leases[i] = g.read().(int64)
	}
	return leases
}

func (g gofish) renew(leases []int64) {
	for _, lease := range leases {
		g.send("REV.LEASE", tree, "RENEW", lease)
	}
	for range leases {
		g.read()
	}
}

type gofishMutex struct {
	gofish
	path         string
	lease, token int64
}

func (g gofish) mutex(path string) sync.Locker {
	return &gofishMutex{gofish: g, path: path, lease: g.grant(1)[0]}
}

func (m *gofishMutex) Lock() {
	m.token = m.call("REV.LOCK", tree, m.path, "LEASE", m.lease, "BLOCK", 0).(int64)
}

func (m *gofishMutex) Unlock() {
	m.call("REV.DEL", tree, m.path, "IFREV", m.token)
}
