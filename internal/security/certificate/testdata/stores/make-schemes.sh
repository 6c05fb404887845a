#!/bin/sh
# Makes PKCS#12 stores in the rarer schemes that Java opens, and some that it trusts in part, from openssl.p12 of make.sh.
# Then it writes what Java does with each store of this folder to java.txt, which the tests compare with.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

openssl pkcs12 -in openssl.p12 -passin pass:store-secret -nodes -out "$work/all"
write() { name=$1; shift; openssl pkcs12 -export -in "$work/all" -passout pass:store-secret -out "$name.p12" "$@"; }
write rc4-sha224 -legacy -keypbe PBE-SHA1-RC4-128 -certpbe PBE-SHA1-RC4-40 -macalg sha224
write des-sha512-224 -legacy -keypbe PBE-MD5-DES -certpbe PBE-MD5-DES -macalg sha512-224
write foreign-ca -certfile other.pem -macalg sha512-256
write plain-key -certfile other.pem -keypbe NONE

cat >"$work/Stores.java" <<'JAVA'
import java.io.*;
import java.security.*;
import java.util.*;
import javax.net.ssl.*;

public class Stores {
  static char[] password = "store-secret".toCharArray();

  static KeyStore open(String file) throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(new FileInputStream(file), password);
    return store;
  }

  public static void main(String[] files) throws Exception {
    KeyStore from = open("openssl.p12"), to = KeyStore.getInstance("PKCS12");
    String alias = from.aliases().nextElement();
    System.setProperty("keystore.pkcs12.keyProtectionAlgorithm", "PBEWithHmacSHA224AndAES_128");
    System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "PBEWithHmacSHA512/256AndAES_256");
    to.load(null, null);
    to.setKeyEntry("node", from.getKey(alias, password), password, from.getCertificateChain(alias));
    try (var out = new FileOutputStream("rare-hashes.p12")) { to.store(out, password); }

    for (String file : new TreeSet<>(Arrays.asList(new File(".").list((d, name) -> name.endsWith(".p12"))))) {
      KeyStore store;
      try { store = open(file); } catch (IOException e) { continue; } // it has another password
      var factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(store);
      var names = new TreeSet<String>();
      for (var c : ((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers())
        names.add(c.getSubjectX500Principal().getName().replaceAll(".*CN=([^,]*).*", "$1"));
      System.out.println((file + " " + String.join(" ", names)).trim());
    }
  }
}
JAVA
java -XX:TieredStopAtLevel=1 "$work/Stores.java" >java.txt
