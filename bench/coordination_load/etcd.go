// The client of etcd: its own gRPC library, and that library's lock.

package main

import (
	"context"
	"log"
	"sync"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

type etcd struct {
	*clientv3.Client
	renewals pb.Lease_LeaseKeepAliveClient
}

var (
	forever          = context.Background()
	sharedConnection *clientv3.Client // set by the first dial, before there are goroutines
)

func dialEtcd(address string, shared bool) client {
	if sharedConnection != nil {
		return &etcd{Client: sharedConnection}
	}
	connection := must(clientv3.NewFromURL(address))
	must(connection.Get(forever, "/first")) // waits until it is connected
	if shared {
		sharedConnection = connection
	}
	return &etcd{Client: connection}
}

func (e *etcd) put(path string) int64 {
	return must(e.Put(forever, path, value)).Header.Revision
}

func (e *etcd) watch(prefix string, changed func(int64)) {
	replies := e.Watch(forever, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-replies
	go func() {
		for reply := range replies {
			for _, event := range reply.Events {
				changed(event.Kv.ModRevision)
			}
		}
		log.Fatal("etcd has ended a watch")
	}()
}

func (e *etcd) mutex(path string) sync.Locker {
	session := must(concurrency.NewSession(e.Client, concurrency.WithTTL(leaseSeconds)))
	return concurrency.NewLocker(session, path)
}

func (e *etcd) grant(count int) []int64 {
	leases := make([]int64, count)
	together(count, func(i int) { leases[i] = int64(must(e.Grant(forever, leaseSeconds)).ID) })
	return leases
}

// renew uses one stream, as the library's KeepAlive does, but at the caller's pace.
func (e *etcd) renew(leases []int64) {
	if e.renewals == nil {
		e.renewals = must(pb.NewLeaseClient(e.ActiveConnection()).LeaseKeepAlive(forever))
	}
	for _, lease := range leases {
		check(e.renewals.Send(&pb.LeaseKeepAliveRequest{ID: lease}))
	}
	for range leases {
		if must(e.renewals.Recv()).TTL <= 0 {
			log.Fatal("a lease has ended")
		}
	}
}
