package io.github.chronik.test;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The little JSON that the server speaks. A library could clash with the version that the application uses. */
final class Json {
    private static final Pattern TOKEN = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"(:)?|\\d+");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|(.))");
    private static final Pattern SPECIAL = Pattern.compile("[\"\\\\\\p{Cntrl}]");

    private Json() {}

    static String quote(String text) {
        return '"' + SPECIAL.matcher(text).replaceAll(m -> String.format("\\\\u%04x", (int) m.group().charAt(0))) + '"';
    }

    /** Reads an object whose values are strings, natural numbers or arrays of these. Each value becomes a list. */
    static Map<String, List<String>> members(String line) {
        var members = new HashMap<String, List<String>>();
        var values = new ArrayList<String>();
        for (var token = TOKEN.matcher(line); token.find(); ) {
            if (token.group(2) != null) {
                values = new ArrayList<>();
                members.put(token.group(1), values);
            } else {
                values.add(token.group(1) == null ? token.group() : unescape(token.group(1)));
            }
        }
        return members;
    }

    private static String unescape(String text) {
        return ESCAPE.matcher(text).replaceAll(m -> Matcher.quoteReplacement(
                m.group(1) != null ? Character.toString(Integer.parseInt(m.group(1), 16)) : m.group().translateEscapes()));
    }
}
