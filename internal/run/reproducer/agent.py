"""The backend (serve NAME PROTOCOL:PORT...) and the client (no arguments) of a reproducer."""
import errno, socket, struct, sys, threading, time

TYPES = {"TCP": socket.SOCK_STREAM, "UDP": socket.SOCK_DGRAM}
PKTINFO = {socket.AF_INET: (socket.IPPROTO_IP, 8), socket.AF_INET6: (socket.IPPROTO_IPV6, 49)}


def start(function, *args):
    threading.Thread(target=function, args=args).start()


def answer_connection(connection, reply):
    try:
        while connection.recv(4096):
            connection.sendall(reply)
    except OSError:
        pass
    connection.close()


def answer(server, name):
    while True:
        if server.type == socket.SOCK_STREAM:
            connection, peer = server.accept()
            start(answer_connection, connection, f"{name} {peer[0]}\n".encode())
            continue
        _, [(level, kind, info)], _, peer = server.recvmsg(4096, 256)
        # Reply from the address that the datagram went to.
        info = bytes(4) + info[8:12] + bytes(4) if level == socket.IPPROTO_IP else info[:16] + bytes(4)
        try:
            server.sendmsg([f"{name} {peer[0]}\n".encode()], [(level, kind, info)], 0, peer)
        except OSError:
            pass


def serve(name, *ports):
    for protocol, port in (p.split(":") for p in ports):
        for family in PKTINFO:
            try:
                server = socket.socket(family, TYPES[protocol])
            except OSError:  # a kernel without IPv6
                continue
            if family == socket.AF_INET6:
                server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            if protocol == "TCP":
                server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            else:
                server.setsockopt(*PKTINFO[family], 1)
            server.bind(("", int(port)))
            if protocol == "TCP":
                server.listen(128)
            start(answer, server, f"{name}:{port}")
    open("/tmp/serving", "w").close()


def open_socket(protocol, host, options):
    s = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, TYPES[protocol])
    if "source-port" in options:  # close with a reset, so that the port is free at once
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    if options.get("source") or "source-port" in options:
        s.bind((options.get("source", ""), int(options.get("source-port", 0))))
    return s


def request(protocol, to, options, lasting):
    name = (options.get("connection"), to)
    is_open = name in lasting
    s = lasting[name] if is_open else open_socket(protocol, to[0], options)
    s.settimeout(float(options["timeout"]))
    try:
        message = f"GET {options.get('path', '/')} HTTP/1.0\r\n\r\n".encode()
        if "unconnected" in options:
            s.sendto(message, to)
            reply, sender = s.recvfrom(4096)
            while sender[:2] != to:
                reply, sender = s.recvfrom(4096)
        else:
            if not is_open:
                s.connect(to)
            s.send(message)
            reply = s.recv(4096)
        if name[0] and (reply or protocol == "UDP"):
            lasting[name] = s
        words = reply.decode("ascii", "replace").split()
        if len(words) > 1 and words[0].startswith("HTTP/"):
            return "http-" + words[1]
        return " ".join(words) if len(words) == 2 and ":" in words[0] else "other" if words else "reset"
    except socket.timeout:
        return "dropped"
    except OSError as e:
        return {errno.ECONNREFUSED: "refused", errno.ECONNRESET: "reset", errno.EPIPE: "reset"}.get(e.errno, "unreachable")
    finally:
        if name not in lasting:
            s.close()


def client():
    """For each line "COUNT PROTOCOL HOST PORT OPTION[=VALUE]...", print the outcomes and "end". Two timeouts end a series."""
    lasting = {}
    print("ready")
    for line in sys.stdin:
        count, protocol, host, port, *rest = line.split()
        options, outcomes = dict(word.partition("=")[::2] for word in rest), []
        idle, begun = float(options.get("idle", 0)), time.monotonic()
        while len(outcomes) < int(count) and outcomes.count("dropped") < 2:
            if idle and len({o.split()[0] for o in outcomes}) > 1:
                break
            time.sleep(idle if outcomes else 0)
            outcomes.append(request(protocol, (host, int(port)), options, lasting))
        if "within" in options and time.monotonic() - begun > float(options["within"]):
            outcomes.append("late")
        print(*outcomes, "end", sep="\n")


serve(*sys.argv[2:]) if sys.argv[1:] else client()
