import java.net.InetAddress;
import java.net.UnknownHostException;

/** Like lookup.c. */
class Lookup {
	public static void main(String[] names) {
		for (String name : names) {
			try {
				System.out.println(name + " " + InetAddress.getByName(name).getHostAddress());
			} catch (UnknownHostException e) {
				System.out.println(name + " none");
			}
		}
	}
}
