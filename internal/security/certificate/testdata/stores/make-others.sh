#!/bin/sh
# Makes the stores that Java opens although keytool would not write them so, from those of make.sh.
# It needs Bouncy Castle and NSS (Debian: libbcprov-java, libnss3-tools).
set -eu
cd "$(dirname "$0")"
rm -f cacerts.p12
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

# BER with indefinite lengths, as EJBCA and Android write it. And a key with a password of its own.
cat >"$work/Copy.java" <<'JAVA'
import java.io.*;
import java.security.*;

public class Copy {
  public static void main(String[] args) throws Exception {
    char[] password = "store-secret".toCharArray();
    KeyStore from = KeyStore.getInstance(new File("openssl.p12"), password);
    String alias = from.aliases().nextElement();
    Provider castle = new org.bouncycastle.jce.provider.BouncyCastleProvider();
    Security.addProvider(castle);
    copy(from, alias, KeyStore.getInstance("PKCS12", castle), password, "bouncy-castle.p12");
    copy(from, alias, KeyStore.getInstance("PKCS12", "SUN"), "key-secret".toCharArray(), "key-password.p12");
  }

  static void copy(KeyStore from, String alias, KeyStore to, char[] keyPassword, String file) throws Exception {
    char[] password = "store-secret".toCharArray();
    to.load(null, null);
    to.setKeyEntry("node", from.getKey(alias, password), keyPassword, from.getCertificateChain(alias));
    try (var out = new FileOutputStream(file)) { to.store(out, password); }
  }
}
JAVA
java -XX:TieredStopAtLevel=1 -cp /usr/share/java/bcprov.jar "$work/Copy.java"

# BER inside the encrypted part too, as Firefox and FreeIPA write it.
certutil -N -d "$work" --empty-password
pk12util -d "$work" -i keystore-pkcs12.jks -W store-secret
pk12util -d "$work" -o nss.p12 -n localhost -W store-secret

# Without a MAC and without encryption, like cacerts since JDK 18.
for name in ca other; do
  keytool -J-XX:TieredStopAtLevel=1 -J-Dkeystore.pkcs12.macAlgorithm=NONE -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE \
    -noprompt -importcert -alias $name -file $name.pem -keystore cacerts.p12 -storetype PKCS12 -storepass changeit
done

openssl pkcs12 -in openssl.p12 -passin pass:store-secret -nodes -out "$work/all"
openssl pkcs12 -export -in "$work/all" -passout pass:store-secret -legacy -certpbe PBE-SHA1-RC2-128 -macalg sha512 -out openssl-rc2-128.p12
openssl pkcs12 -export -in "$work/all" -passout pass: -keypbe NONE -certpbe NONE -nomac -out unprotected.p12

selfsigned() { openssl req -x509 -newkey ec -nodes -days 36500 -keyout "$work/key" "$@"; }
selfsigned -pkeyopt ec_paramgen_curve:brainpoolP256r1 -subj /CN=brainpool -out brainpool.pem
selfsigned -pkeyopt ec_paramgen_curve:P-256 -subj /CN=negative -addext subjectAltName=DNS:localhost -set_serial -5 -out "$work/signed"
openssl pkcs12 -export -in "$work/signed" -inkey "$work/key" -passout pass:store-secret -out negative-serial.p12
