import java.net.InetAddress;
import javax.naming.directory.InitialDirContext;

/** Prints how many addresses both resolvers of Java find for a name. Without a name, prints the machine's own address. */
public class LookUp {
  public static void main(String[] names) throws Exception {
    if (names.length == 0) {
      System.out.println(InetAddress.getLocalHost().getHostAddress());
      return;
    }
    System.out.println("Java " + InetAddress.getAllByName(names[0]).length);
    var records = new InitialDirContext().getAttributes("dns:/" + names[0], new String[] {"A"});
    System.out.println("JNDI " + records.get("A").size());
  }
}
