import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.FileReader;
import java.io.IOException;
import java.io.InputStream;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.TreeSet;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/**
 * Prints a line for each trust store with the sorted subjects that it trusts, or an empty one if it cannot be opened.
 * The argument is a file with a line for each store: its path and, if it has a password, a tab and the password.
 */
public final class Trusted {
  public static void main(String[] args) throws Exception {
    try (BufferedReader list = new BufferedReader(new FileReader(args[0]))) {
      for (String line; (line = list.readLine()) != null; ) {
        String[] fields = line.split("\t", -1);
        System.out.println(String.join(" ", trusted(fields[0], fields.length > 1 ? fields[1].toCharArray() : null)));
      }
    }
  }

  /** Loads the store as Kafka does with its default type, JKS, which also reads PKCS12. */
  private static TreeSet<String> trusted(String path, char[] password) throws Exception {
    TreeSet<String> subjects = new TreeSet<>();
    KeyStore store = KeyStore.getInstance("JKS");
    try (InputStream in = new FileInputStream(path)) {
      store.load(in, password);
    } catch (IOException e) {
      return subjects;
    }
    TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    for (X509Certificate certificate : ((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers()) {
      subjects.add(certificate.getSubjectX500Principal().getName());
    }
    return subjects;
  }
}
