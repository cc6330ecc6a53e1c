"""test_crls.py - chains and CRLs as `openssl ca` issues them, and what
--check-config makes of TLS files."""
import os
import signal
import socket
import subprocess

import certificates
from cluster import Cluster, authority_of, expect
from harness import test
from monitoring.test_alarms import wait_on
from security.test_tls import HERE, read, reload, says, write

CA = "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign,cRLSign\n"
USER = "subjectAltName=URI:coatcheck:user/admin\nextendedKeyUsage=clientAuth\n"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split()
POINT = "URI:http://pki.example/direct.crl"


class Pki:
    """A company's certificate authorities, managed with openssl in a
    folder."""

    def __init__(self, folder):
        self.folder = folder

    def path(self, file):
        return os.path.join(self.folder, file)

    def openssl(self, *words):
        subprocess.run(["openssl", *words], cwd=self.folder, check=True,
                       capture_output=True)

    def root(self, name, subject=None):
        self.openssl("req", "-x509", *NEW_KEY, "-keyout", f"{name}.key",
                     "-subj", f"/CN={subject or name}", "-out", f"{name}.crt")
        return read(self.path(f"{name}.crt"))

    def sign(self, name, by, extensions):
        write(self.path("ext"), extensions)
        self.openssl("req", "-new", *NEW_KEY, "-keyout", f"{name}.key", "-subj",
                     f"/CN={name}", "-out", "csr")
        self.openssl("x509", "-req", "-in", "csr", "-CA", f"{by}.crt", "-CAkey",
                     f"{by}.key", "-extfile", "ext", "-out", f"{name}.crt")
        return read(self.path(f"{name}.crt"))

    def crl(self, by, revoked=None, extensions=""):
        write(self.path("index"), "")
        write(self.path("number"), "01\n")
        write(self.path("ca.cnf"),
              "[ca]\ndefault_ca=d\n[d]\ndatabase=index\ncrlnumber=number\n"
              "default_md=sha256\ndefault_crl_days=30\ncrl_extensions=x\n"
              f"certificate={by}.crt\nprivate_key={by}.key\n[x]\n{extensions}")
        if revoked:
            self.openssl("ca", "-config", "ca.cnf", "-revoke", f"{revoked}.crt")
        self.openssl("ca", "-config", "ca.cnf", "-gencrl", "-out", "crl")
        return read(self.path("crl"))


def gets_in(c, pki, user):
    return c.cli("--cert", pki.path(f"{user}.crt"), "--key",
                 pki.path(f"{user}.key"), "--timeout", "3000", "get",
                 "k").code == 1


def trusting_more(c):
    """Restarts node 1 with its own copy of tls-ca. Returns the path and
    contents."""
    path = os.path.join(c.folder, "trusted.pem")
    write(path, read(authority_of(c.folder).cert))
    c.nodes[1].stop()
    c.nodes[1].extra = ["--tls-ca", path]
    c.nodes[1].start().wait_ready()
    c.wait_healthy()
    return path, read(path)


@test(full=True)
def a_crl_refuses_whom_it_revokes_and_nobody_else():
    """Breaks if only leaf certificates are checked for revocation, or a CRL is
    matched to its issuer by name alone."""
    with Cluster(1, 1, secure=True) as c:
        pki = Pki(c.folder)
        path, base = trusting_more(c)
        base += pki.root("company") + pki.sign("issuing", "company", CA) + \
            pki.root("direct") + pki.root("old", "CA") + pki.root("new", "CA")
        pki.sign("chained", "issuing", USER)
        pki.sign("scoped", "direct", f"{USER}crlDistributionPoints={POINT}\n")
        pki.sign("successor", "new", USER)
        scope = f"issuingDistributionPoint=critical,@i\n[i]\nfullname={POINT}\n"
        users = {"chained", "scoped", "successor"}
        for crls, revoked in (
                (pki.crl("company") + pki.crl("issuing") + pki.crl("old") +
                 pki.crl("direct", None, scope), set()),
                (pki.crl("company", "issuing"), {"chained"}),
                (pki.crl("direct", "scoped", scope) + pki.crl("old") +
                 pki.crl("new", "successor"), {"scoped", "successor"})):
            write(path, base + crls)
            reload(c)
            refused = {user for user in users if not gets_in(c, pki, user)}
            expect(refused == revoked, f"refused: {refused}, not {revoked}")


@test(full=True)
def no_crl_is_ignored():
    """Breaks if a CRL needs its root in the file, or if a node reloads or
    starts with a CRL that it cannot read."""
    with Cluster(1, 1, secure=True) as c:
        node, pki = c.nodes[1], Pki(c.folder)
        path, base = trusting_more(c)
        pki.root("company")
        base += pki.sign("issuing", "company", CA)
        pki.sign("chained", "issuing", USER)
        crl = pki.crl("company", "issuing")
        for more in ("", crl):
            write(path, base + more)
            reload(c)
            expect(gets_in(c, pki, "chained") != bool(more), f"with '{more}'")
        write(path, base + "# no newline" + crl)
        node.process.send_signal(signal.SIGHUP)
        wait_on(c, node, "certificate_bad", "CRL")
        node.stop()
        ran = subprocess.run(node.arguments(), capture_output=True, text=True,
                             check=False, timeout=30)
        expect(ran.returncode == 2, "it does not start")
        says(ran.stderr, "CRL")


@test(full=True)
def a_file_with_an_ignored_part_is_refused_by_the_check_and_raises_an_alarm():
    """Breaks if a CRL of an unknown authority is ignored silently, or prevents
    a restart."""
    with Cluster(1, 1, secure=True) as c:
        node, pki = c.nodes[1], Pki(c.folder)
        path, base = trusting_more(c)

        def check():
            return subprocess.run([*node.arguments(), "--check-config"],
                                  capture_output=True, text=True, check=False)
        expect(check().returncode == 0, "good files pass")
        pki.root("stranger")
        write(path, base + pki.crl("stranger"))
        expect(check().returncode == 2, "the check refuses it")
        says(check().stderr, "CRL")
        node.stop()
        node.start().wait_ready()
        wait_on(c, node, "certificate_flawed", "CRL")


@test(full=True)
def https_takes_the_protocol_name_of_http_1_0():
    """Breaks if `curl --http1.0` gets a TLS alert."""
    with Cluster(1, 1, secure=True) as c:
        context = certificates.context(authority_of(c.folder).cert)
        context.set_alpn_protocols(["http/1.0"])
        with socket.create_connection((HERE, c.nodes[1].http_port)) as plain, \
                context.wrap_socket(plain, server_hostname=HERE) as s:
            s.sendall(b"GET /livez HTTP/1.0\r\n\r\n")
            says(s.recv(100).decode(), " 200 ")
