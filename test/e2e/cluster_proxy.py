"""A proxy on loopback through which all nodes of a test's cluster call each other. It records."""

import contextlib
import selectors
import socket
import threading

HOST = "127.0.0.2"   # the nodes listen on 127.0.0.1, with the same ports


class Flow:
    """One direction of one connection."""

    def __init__(self, source, sink, is_callers):
        self.source, self.sink, self.is_callers = source, sink, is_callers
        self.seen = bytearray()
        self.has_ended = False


class Proxy:
    """Use it in a `with` statement, before the nodes start. `change(flow, data)` gives the bytes that
    are passed on; flow.seen has what came before them."""

    def __init__(self, cluster):
        self.flows, self.threads = [], []
        self.change = lambda flow, data: data
        self.ends = False
        self.listeners = selectors.DefaultSelector()
        self.acceptor = threading.Thread(target=self.accept, daemon=True)
        for node in cluster:
            self.listeners.register(socket.create_server((HOST, node.port)), selectors.EVENT_READ, node)
            node.options += ["--bind", "127.0.0.1", "--node-name", f"{HOST}:{node.port}",
                             "--peers", cluster.peers.replace("127.0.0.1", HOST)]

    def __enter__(self):
        self.acceptor.start()
        return self

    def __exit__(self, *error):
        self.ends = True
        self.acceptor.join()
        for key in self.listeners.get_map().values():
            key.fileobj.close()
        self.listeners.close()
        self.cut(self.flows)
        for thread in self.threads:
            thread.join()

    def cut(self, flows):
        for flow in list(flows):
            for end in (flow.source, flow.sink):
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)

    def accept(self):
        while not self.ends:
            for key, _ in self.listeners.select(0.1):
                caller = key.fileobj.accept()[0]
                try:
                    answerer = socket.create_connection(("127.0.0.1", key.data.port))
                except OSError:
                    caller.close()
                    continue
                flows = Flow(caller, answerer, True), Flow(answerer, caller, False)
                self.flows += flows
                self.threads.append(threading.Thread(target=self.serve, args=flows, daemon=True))
                self.threads[-1].start()

    def serve(self, there, back):
        with there.source, back.source:
            other = threading.Thread(target=self.pump, args=(back,), daemon=True)
            other.start()
            self.pump(there)
            other.join()

    def pump(self, flow):
        with contextlib.suppress(OSError):
            flow.sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := flow.source.recv(1 << 16):
                changed = self.change(flow, data)
                flow.seen += data
                flow.sink.sendall(changed)
        self.cut([flow])
        flow.has_ended = True

    def has_seen(self, text):
        return any(text in flow.seen for flow in self.flows)
